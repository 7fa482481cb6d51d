using Kv.Server.Configuration;

namespace Kv.Node.Tests.Configuration;

public sealed class FileReaderTests
{
    [Theory]
    [InlineData("snapshot-count: 12_000", "snapshot-count", "12000")]
    [InlineData("quota-backend-bytes: 8.589934592e+09", "quota-backend-bytes", "8589934592")]
    [InlineData("Pre-Vote: Off", "pre-vote", "false")]
    [InlineData("corrupt-check-time: 5e9", "corrupt-check-time", "5000000000ns")]
    [InlineData("experimental-snapshot-catch-up-entries: 7", "snapshot-catchup-entries", "7")]
    [InlineData("discovery-config: {endpoints: [a, b]}", "discovery-endpoints", "a,b")]
    [InlineData("discovery-config: {client: {endpoints: [a, b]}}", "discovery-endpoints", "a,b")]
    [InlineData("x: &x {key-file: k}\npeer-transport-security: {<<: *x}", "peer-key-file", "k")]
    public void A_value_means_what_it_means_to_etcd(string yaml, string flag, string value) =>
        Assert.Equal(value, Read(yaml).Text(flag));

    [Theory]
    [InlineData("client-transport-security")]
    [InlineData("peer-transport-security")]
    [InlineData("discovery-config")]
    [InlineData("socket-options")]
    public void A_key_that_etcd_ignores_in_a_section_only_causes_a_warning(string section)
    {
        string[] keys =
        [
            "cipher-suites", "tls-min-version", "self-signed-cert-validity", "crl-file", "client-crl-file",
            "peer-cert-file", "cert-allowed-cn", "name", "srv", "fallback", "socket-options",
        ];
        foreach (string value in (string[])["x", "[1, {a: b}]"])
        {
            Settings settings = Read($"{section}:\n" + string.Concat(keys.Select(key => $"  {key}: {value}\n")));

            Assert.Empty(settings.Faults);
            Assert.Empty(settings.Changed());
            Assert.Equal(keys.Length, settings.Notices.Count);
        }
    }

    [Theory]
    [InlineData("\tdata-dir: d")]
    [InlineData("  data-dir: d")]
    [InlineData("data-dir d")]
    [InlineData("data-dir:d")]
    [InlineData("data-dir: \"d")]
    [InlineData("data-dir: 'd' e")]
    [InlineData("data-dir: \"C:\\data\"")]
    [InlineData("data-dir: a: b")]
    [InlineData("data-dir: {{ directory }}")]
    [InlineData("data-dir: @directory@")]
    [InlineData("data-dir: *absent")]
    [InlineData("data-dir: \"\\0\"")]
    [InlineData("log-outputs: [stderr")]
    [InlineData("cors: *")]
    [InlineData("- item")]
    [InlineData("max-wals: many")]
    public void An_error_names_its_line(string line)
    {
        foreach (string before in new[] { "name: a\n\n", "name: 'a'\r\n# comment\r\n" })
        {
            string yaml = $"pre-vote: true\n{before}{line}\n\nmax-txn-ops: 5\nmax-learners: 1\n";
            Assert.StartsWith("f:4: ", Assert.Single(Read(yaml).Faults));
        }
    }

    [Theory]
    [InlineData("[")]
    [InlineData("{a: ")]
    [InlineData("- ")]
    [InlineData("? ")]
    public void Deep_nesting_is_refused(string opening) => Assert.Equal(
        ["f:2: values are nested more than 64 levels deep"],
        Read("name:\n  " + string.Concat(Enumerable.Repeat(opening, 100_000))).Faults);

    [Theory]
    [InlineData("[", "]")]
    [InlineData("{<<: [", "]}")]
    public void Aliases_that_multiply_are_refused(string opening, string closing)
    {
        IEnumerable<string> lines = Enumerable.Range(0, 60)
            .Select(level => $"k{level + 1}: &k{level + 1} {opening}*k{level}, *k{level}{closing}\n");

        Assert.Contains("aliases expanded", Assert.Single(Read("k0: &k0 {a: b}\n" + string.Concat(lines)).Faults));
    }

    private static Settings Read(string yaml)
    {
        var settings = new Settings();
        new FileReader("f", settings).Read(yaml);
        return settings;
    }
}
