using Etcdserverpb;
using Grpc.Core;
using Metadata = Grpc.Core.Metadata;

namespace Kv.Client;

/// <summary>Asks a member whether a login is due. Finding that out by trying would leave a refusal in the audit log.
/// The question is a header of the Status call, which learners serve too.</summary>
/// <param name="Answer">Null if the member is etcd or an earlier release, and has accepted the call.</param>
public readonly record struct LoginCheck(string? Answer, bool IsLearner)
{
    /// <summary>On the log feed, this header makes the stream end without an error once a login is due.</summary>
    public const string Header = "kv-login";

    public const string Due = "due";
    public const string Valid = "valid";
    public const string Off = "off";

    public static Metadata Request(Metadata? others) => [.. others ?? [], new(Header, "?")];

    /// <param name="options">Has the present token, if there is one.</param>
    /// <exception cref="RpcException">The member does not answer.</exception>
    public static async Task<LoginCheck> AskAsync(CallInvoker member, CallOptions options)
    {
        try
        {
            using AsyncUnaryCall<StatusResponse> call = new Maintenance.MaintenanceClient(member)
                .StatusAsync(new StatusRequest(), options.WithHeaders(Request(options.Headers)));
            StatusResponse status = await call;
            return new LoginCheck((await call.ResponseHeadersAsync).GetValue(Header), status.IsLearner);
        }
        catch (RpcException refused) when (Logins.IsRefused(refused))
        {
            return new LoginCheck(Due, IsLearner: false);
        }
    }
}
