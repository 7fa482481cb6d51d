using System.Diagnostics;
using Kv.Operator.Tests.Programs;
using Kv.Sandbox.ApiServer.Storage;
using Kv.Testing;

namespace Kv.Operator.Tests.Delivery;

/// <summary>Runs the programs with an OpenSSL that is in FIPS mode and has no FIPS provider.</summary>
public sealed class FipsTests : IDisposable
{
    private const string Cure = "FIPS mode.*OPENSSL_FORCE_FIPS_MODE=0";
    private const string Take = "snapshot take --endpoints http://127.0.0.1:1 --owner test --to file://FOLDER/taken";

    private readonly TempDirectory _folder = new();

    [Theory]
    [InlineData("--data-dir data", Cure + ".*\"exit-reason\":\"Environment\"")]
    [InlineData("etcdutl snapshot restore plain --data-dir data", Cure)]
    [InlineData("etcdctl snapshot restore plain --data-dir data", Cure)]
    [InlineData("snapshot restore --from file://FOLDER/encrypted --data-dir data", Cure)]
    [InlineData(Take + " --recipient age1nym5mcj8y72ng740uv4a054234l6ducnckfe64qezavyagp30utqe6ws27", "ChaCha20.*FIPS")]
    public async Task The_node_and_its_tools_name_the_cause(string arguments, string expected)
    {
        await File.WriteAllBytesAsync(_folder["plain"], new byte[4096 + 32]);
        await File.WriteAllTextAsync(_folder["encrypted"], "age-encryption.org/v1\n");

        (int code, _, string error) = await RunAsync(StoreNode.Program, arguments);

        Assert.Matches(expected, error);
        Assert.DoesNotContain("Unhandled", error, StringComparison.Ordinal);
        Assert.Equal(1, code);
    }

    [Fact]
    public async Task The_operator_names_the_cause() =>
        Assert.Matches(Cure, (await RunAsync(Path.Combine(AppContext.BaseDirectory, "kv-operator"), "")).Error);

    [Fact]
    public async Task A_failure_without_OpenSSL_is_not_blamed_on_it() =>
        Assert.DoesNotMatch(Cure, (await RunAsync(StoreNode.Program, "etcdctl put")).Error);

    public void Dispose() => _folder.Dispose();

    private async Task<(int Code, string Output, string Error)> RunAsync(string program, string arguments)
    {
        await File.WriteAllTextAsync(
            _folder["openssl.cnf"], "openssl_conf=init\n[init]\nalg_section=all\n[all]\ndefault_properties=fips=yes\n");
        var start = new ProcessStartInfo(program, arguments.Replace("FOLDER", _folder.Path, StringComparison.Ordinal))
        {
            WorkingDirectory = _folder.Path,
            Environment = { ["OPENSSL_CONF"] = _folder["openssl.cnf"], ["KUBECONFIG"] = _folder["none"] },
        };
        return await Tool.TryAsync(start, TimeSpan.FromMinutes(2));
    }
}
