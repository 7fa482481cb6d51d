using System.Text;
using Kv.Server.Configuration;
using Kv.Testing;

namespace Kv.Node.Tests.Configuration;

/// <summary>Transcript tests for flags, environment variables and the configuration file. <c>yaml LINE</c> appends a
/// line to <c>node.yaml</c>. <c>start FLAGS</c> reads the configuration and may be preceded by variables.
/// <c>start-again</c> does the same for a member that has data. The available TLS files are <c>good.crt</c>,
/// <c>good.key</c>, <c>other.key</c>, <c>ca.crt</c>, <c>good.crl</c> and <c>empty.pem</c>.</summary>
public sealed class ConfigurationTranscripts
{
    private static readonly Dictionary<string, string> TlsFiles = MakeTlsFiles();

    private readonly StringBuilder _yaml = new();

    public static TheoryData<string> Files => [.. Transcript.FilesIn("transcripts")];

    [Theory]
    [MemberData(nameof(Files))]
    public void Output_matches_the_transcript(string path) => Transcript.Check(path, Answer);

    private string Answer(Command command)
    {
        if (command.Verb != "yaml")
            return Start(command.Line.Split(' '));
        _yaml.Append(command.Line.AsSpan("yaml ".Length)).Append('\n');
        return "";
    }

    private string Start(string[] words)
    {
        var environment = words.TakeWhile(word => !word.StartsWith("start", StringComparison.Ordinal))
            .Select(pair => pair.Split('=', 2))
            .ToDictionary(pair => pair[0], pair => pair[1]);
        string[] arguments = [.. words.Skip(environment.Count + 1).Select(word => word == "''" ? "" : word)];
        bool hasData = words[environment.Count] == "start-again";
        var sources = new ConfigurationSources(environment, ReadFile, _ => hasData)
        {
            ReadBytes = ReadBytes,
            FindDefaultHost = () => "10.1.2.3",
            LookupSrv = name => name == "_etcd-server._tcp.cluster.test"
                ? [new("b.test", 2380, 0, 0), new("a.test", 2380, 0, 0)]
                : [],
        };
        var outcome = ConfigurationReader.Read(arguments, sources);
        return outcome switch
        {
            ConfigurationOutcome.Refuse refusal => refusal.Error,
            ConfigurationOutcome.Print print => $"prints {print.Output.Split('\n')[0]}\n",
            ConfigurationOutcome.Start start => string.Concat(start.Notices.Select(Describe)) + "starts\n",
            _ => throw new InvalidDataException(),
        };
    }

    private string ReadFile(string path)
    {
        if (path != "node.yaml")
            throw new FileNotFoundException($"open {path}: no such file or directory");
        string yaml = _yaml.ToString();
        _yaml.Clear();
        return yaml;
    }

    private static byte[] ReadBytes(string path) => TlsFiles.TryGetValue(path, out string? text)
        ? Encoding.ASCII.GetBytes(text)
        : throw new FileNotFoundException($"open {path}: no such file or directory");

    private static Dictionary<string, string> MakeTlsFiles()
    {
        var authority = new TestAuthority();
        TestCertificate good = authority.Issue("good");
        return new Dictionary<string, string>
        {
            ["good.crt"] = good.ChainPem,
            ["good.key"] = good.KeyPem,
            ["other.key"] = authority.Issue("other").KeyPem,
            ["ca.crt"] = authority.Pem,
            ["good.crl"] = TestAuthority.ToPem(authority.Revoke(good)),
            ["empty.pem"] = "",
        };
    }

    private static string Describe(ConfigurationNotice notice) =>
        $"{notice.Level}: {notice.Message}"
        + string.Concat(notice.Fields.Select(field => $" {field.Key}={field.Value}")) + "\n";
}
