using Google.Protobuf;
using Grpc.Core;

namespace Kv.Interop.Tests.Differential;

/// <summary>A server's normalized response, or its error. The answers of the model and of a member must be equal.
/// </summary>
internal sealed record Answer(StatusCode Code, string Detail, IMessage? Response = null)
{
    public bool Succeeded => Code == StatusCode.OK;

    /// <summary>Whether the call failed without saying if the request was executed, or still will be.</summary>
    public bool IsUnknown =>
        Code is StatusCode.Unavailable or StatusCode.DeadlineExceeded or StatusCode.Cancelled or StatusCode.Unknown;

    public override string ToString() => Succeeded ? $"{Response}" : $"{Code}: {Detail}";
}
