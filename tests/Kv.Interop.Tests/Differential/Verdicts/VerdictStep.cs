using Google.Protobuf;

namespace Kv.Interop.Tests.Differential;

/// <summary>One request of a <see cref="VerdictRun"/>.</summary>
/// <param name="User">The caller, who sends its latest token, or none if it has never logged in.</param>
internal sealed record VerdictStep(string User, IMessage Request)
{
    /// <summary>Fields that follow the request's own, in a form that the generated encoder never writes.</summary>
    public byte[] Suffix { get; init; } = [];

    /// <summary>Whether etcd must not receive the request, because it would crash or split the cluster.</summary>
    public bool IsForKvNodeOnly { get; init; }

    public override string ToString()
    {
        string text = $"{User}: {Request.Descriptor.Name} {Request} {Convert.ToHexString(Suffix)}";
        return text[..Math.Min(text.Length, 1000)];
    }
}
