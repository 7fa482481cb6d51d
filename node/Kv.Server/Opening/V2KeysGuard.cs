using System.Globalization;
using Kv.Primitives;
using Kv.Store;

namespace Kv.Server.Opening;

/// <summary>Stops a member that would lose etcd API v2 keys, because kv-node does not serve that API.</summary>
/// <param name="isOff">Whether the user has agreed to lose those keys.</param>
internal sealed class V2KeysGuard(bool isOff)
{
    /// <param name="keys">The v2 keys, or null if none are recorded.</param>
    /// <param name="place">Where the keys are stored. The error message starts with this text.</param>
    /// <exception cref="BootstrapException">There are v2 keys.</exception>
    public void RequireNone(V2Keys? keys, string place)
    {
        if (isOff || keys?.First is not { } first)
            return;
        string count = keys.Count == 1 ? "1 key" : keys.Count.ToString(CultureInfo.InvariantCulture) + " keys";
        throw new BootstrapException(
            $"{place} holds {count} of etcd's API v2, including {first}. kv-node does not serve API v2 "
            + "and would drop these keys. To export them, run etcd 3.5 with --enable-v2 on that data and read "
            + "http://localhost:2379/v2/keys/?recursive=true. To start without them, set "
            + "--v2-deprecation=write-only-drop-data");
    }
}
