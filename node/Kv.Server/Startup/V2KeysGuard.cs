using System.Globalization;
using Kv.Store;

namespace Kv.Server.Startup;

/// <summary>Stops a member that would drop keys of etcd's API v2, which it does not serve.</summary>
/// <param name="isOff">Whether the user has agreed to lose them.</param>
internal sealed class V2KeysGuard(bool isOff)
{
    /// <param name="keys">Null if there is no record of them.</param>
    /// <param name="place">What holds them, as the subject of a sentence.</param>
    /// <exception cref="BootstrapException">There are some.</exception>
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
