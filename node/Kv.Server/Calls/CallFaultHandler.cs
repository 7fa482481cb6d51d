using Kv.Files;
using Microsoft.Extensions.Logging;
using Log = Kv.Server.Logging.Log;

namespace Kv.Server.Calls;

/// <summary>Handles exceptions that escape from a gRPC method. Normally only that call fails. If the exception reports
/// corrupt data, the node must stop, because other calls may have read plausible but wrong data from the damaged pages.
/// </summary>
internal sealed class CallFaultHandler(ILogger log, Action<string, CorruptDataException> onDamage)
{
    public void OnFaulted(string method, Exception fault)
    {
        Log.MethodFaulted(log, method, fault);
        if (fault is CorruptDataException damage)
            onDamage(method, damage);
    }
}
