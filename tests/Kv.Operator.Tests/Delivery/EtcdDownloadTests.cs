using Kv.Operator.Tests.Docs;
using Kv.Testing;

namespace Kv.Operator.Tests.Delivery;

/// <summary>Runs tests/tools/get-etcd.sh. Shell functions stand in for apt, so nothing uses the network.</summary>
public sealed class EtcdDownloadTests
{
    /// <summary>Only the dated snapshot still has 3.5.30. The second argument of apt names its list of sources.
    /// </summary>
    private const string UpdatedMirrors =
        """
        apt-get() { [[ ${!#} != *=* ]] || touch "${!#}.deb"; }
        apt-cache() {
          if grep -qE '127.0.0.1/archive/debian/[0-9]{8}T[0-9]{6}Z sid' "${2#*=}"; then echo 'etcd | 3.5.30-2 |'; fi
          echo 'etcd | 3.5.33-1 |'
        }
        dpkg() { touch "$3/${2##*/}"; }
        export -f apt-get apt-cache dpkg
        """;

    [Fact]
    public async Task A_version_that_has_left_the_mirrors_comes_from_a_snapshot()
    {
        const string Command = """ls "$(bash tests/tools/get-etcd.sh 3.5.30)" """;
        using var cache = new TempDirectory();
        var variables = new Dictionary<string, string>
        {
            ["KV_CACHE"] = cache.Path,
            ["KV_DEBIAN_SNAPSHOTS"] = "http://127.0.0.1/archive/debian",
        };

        string files =
            await DocShell.RunAsync([(Command, Command)], UpdatedMirrors, variables, TimeSpan.FromMinutes(1));

        Assert.Equal("etcd-client=3.5.30-2.deb\netcd-server=3.5.30-2.deb\n", files);
    }
}
