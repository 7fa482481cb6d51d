using Etcdserverpb;
using Google.Protobuf;
using Kv.Interop.Tests.Processes;
using Kv.Interop.Tests.Snapshots.Stores;
using Kv.Interop.Tests.Wire;
using Kv.Testing;
using Microsoft.AspNetCore.Http;

namespace Kv.Interop.Tests.Snapshots;

/// <summary>Tests S3 services with missing features, limited permissions, and each authentication method. The proxy
/// also acts as STS.</summary>
public sealed class S3AccessTests : IAsyncLifetime
{
    private const string Key = "demo/nightly.db";
    private const string Url = $"s3://{S3rver.Bucket}/{Key}";
    private const string Expiration = "2099-01-01T00:00:00Z";

    private readonly TempDirectory _folder = new();
    private readonly Dictionary<string, string> _variables = new()
    {
        ["AWS_ACCESS_KEY_ID"] = S3rver.Id,
        ["AWS_SECRET_ACCESS_KEY"] = S3rver.Secret,
        ["AWS_ROLE_ARN"] = "",
    };

    private NodeProcess _node = null!;
    private S3Server _server = null!;
    private StoreProxy _proxy = null!;

    [Fact]
    public async Task A_store_without_conditional_writes_works_and_nothing_is_overwritten()
    {
        Intercept(request => request.Headers.IfNoneMatch.Count > 0 ? Error(501, "NotImplemented") : null);
        await MustTakeRestoreAndDeleteAsync();

        _proxy.OnRequest = request =>
            request.Headers.IfNoneMatch.Count > 0 ? _server.PutAsync(Key, "foreign") : Task.CompletedTask;
        MustFail(await TakeAsync(), Url);
        Assert.Equal("foreign", await _server.ReadAsync(Key));
    }

    [Fact]
    public async Task Credentials_need_no_permission_to_list()
    {
        _proxy.Intercept = async request =>
        {
            string key = request.Path.Value![(S3rver.Bucket.Length + 1)..].TrimStart('/');
            bool isDenied = request.Method is "GET" or "HEAD" &&
                (key.Length == 0 || await _server.SizeOfAsync(key) is null);
            return isDenied ? Error(403, "AccessDenied") : null;
        };

        await MustTakeRestoreAndDeleteAsync();

        (await DeleteAsync()).MustSucceed();
        Assert.Null(await _server.SizeOfAsync($"{Key}.access-check"));
    }

    [Fact]
    public async Task An_unreadable_object_is_not_taken_for_a_missing_one()
    {
        await _server.PutAsync(Key, "foreign");
        Intercept(request => request.Method is "GET" or "HEAD" ? Error(403, "AccessDenied") : null);

        MustFail(await TakeAsync(), "s3:GetObject");
        MustFail(await DeleteAsync(), "s3:GetObject");

        Assert.Equal("foreign", await _server.ReadAsync(Key));
    }

    [Fact]
    public async Task A_private_CA_is_trusted_only_if_it_is_given_and_the_name_matches()
    {
        var authority = new TestAuthority();
        _variables["S3_CA_PEM"] = authority.Pem;
        await ServeTlsAsync(authority);
        await MustTakeRestoreAndDeleteAsync();

        await ServeTlsAsync(new TestAuthority("another authority"));
        MustFail(await DeleteAsync(), "ca.crt");
        await ServeTlsAsync(authority, "another.test");
        MustFail(await DeleteAsync(), "certificate");
        _variables["S3_CA_PEM"] = "no certificate";
        MustFail(await DeleteAsync(), "must contain PEM certificates");
    }

    [Fact]
    public async Task A_session_token_is_sent_with_every_request()
    {
        _variables["AWS_SESSION_TOKEN"] = "session";
        Intercept(RequireSession);

        await MustTakeRestoreAndDeleteAsync();
    }

    [Fact]
    public async Task A_web_identity_is_exchanged_for_temporary_keys()
    {
        await UseTokenAsync("AWS_WEB_IDENTITY_TOKEN_FILE");
        _variables["AWS_ENDPOINT_URL_STS"] = $"{_proxy.Url}/sts";
        _variables["AWS_ROLE_ARN"] = "backup";
        _proxy.Intercept = async request =>
            request.Path == "/sts" ? AssumeRole(await request.ReadFormAsync()) : RequireSession(request);
        await MustTakeRestoreAndDeleteAsync();

        _variables["AWS_ROLE_ARN"] = "admin";
        MustFail(await TakeAsync(), "no credentials for the role admin: AccessDenied");
    }

    [Fact]
    public async Task Keys_are_fetched_from_a_container_credentials_endpoint()
    {
        await UseTokenAsync("AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE");
        _variables["AWS_CONTAINER_CREDENTIALS_RELATIVE_URI"] = "";
        _variables["AWS_CONTAINER_CREDENTIALS_FULL_URI"] = $"{_proxy.Url}/agent";
        IResult keys = Results.Text($$"""
            { "AccessKeyId": "{{S3rver.Id}}", "SecretAccessKey": "{{S3rver.Secret}}",
              "Token": "session", "Expiration": "{{Expiration}}" }
            """);
        Intercept(request => request.Headers.Authorization == "jwt" ? keys : RequireSession(request));

        await MustTakeRestoreAndDeleteAsync();
    }

    public async ValueTask InitializeAsync()
    {
        _server = await S3Server.StartAsync();
        _node = await NodeProcess.StartAsync(NodeProgram.Ours, new NodeSettings(_folder["node"]));
        using var client = new ApiClient(_node.Url);
        await client.CallAsync<PutResponse>("KV/Put", new PutRequest { Key = ByteString.CopyFromUtf8("key") });
        _proxy = await StoreProxy.StartAsync(_server.Address, seed: 1);
    }

    public async ValueTask DisposeAsync()
    {
        await _proxy.DisposeAsync();
        _server.Dispose();
        await _node.DisposeAsync();
        _folder.Dispose();
    }

    private static IResult AssumeRole(IFormCollection form) =>
        $"{form["Action"]} {form["RoleArn"]} {form["WebIdentityToken"]}" == "AssumeRoleWithWebIdentity backup jwt"
            ? Results.Text($"""
                <AssumeRoleWithWebIdentityResponse xmlns="https://sts.amazonaws.com/doc/2011-06-15/">
                  <AssumeRoleWithWebIdentityResult><Credentials>
                    <SessionToken>session</SessionToken><SecretAccessKey>{S3rver.Secret}</SecretAccessKey>
                    <Expiration>{Expiration}</Expiration><AccessKeyId>{S3rver.Id}</AccessKeyId>
                  </Credentials></AssumeRoleWithWebIdentityResult>
                </AssumeRoleWithWebIdentityResponse>
                """)
            : Error(403, "AccessDenied");

    private static IResult? RequireSession(HttpRequest request) =>
        request.Headers["X-Amz-Security-Token"] == "session" ? null : Error(403, "InvalidAccessKeyId");

    private static IResult Error(int status, string code) => Results.Text(
        $"<Error><Code>{code}</Code><Message>{code}</Message></Error>", "application/xml", statusCode: status);

    private static void MustFail(ProgramRun run, string error) =>
        Assert.True(run.ExitCode == 1 && run.Errors.Contains(error, StringComparison.Ordinal), run.ToString());

    private void Intercept(Func<HttpRequest, IResult?> answer) =>
        _proxy.Intercept = request => Task.FromResult(answer(request));

    private Task UseTokenAsync(string variable)
    {
        _variables["AWS_ACCESS_KEY_ID"] = "";
        _variables[variable] = _folder["token"];
        return File.WriteAllTextAsync(_folder["token"], "jwt");
    }

    private async Task ServeTlsAsync(TestAuthority authority, string? name = null)
    {
        await _proxy.DisposeAsync();
        _proxy = await StoreProxy.StartAsync(_server.Address, seed: 1, host =>
            authority.Issue("s3", new TestCertificateOptions { Hosts = [name ?? host] }).Certificate);
    }

    private async Task MustTakeRestoreAndDeleteAsync()
    {
        (await TakeAsync()).MustSucceed();
        (await RunAsync("restore", $"--from={Url}", $"--data-dir={_folder["restored"]}")).MustSucceed();
        (await DeleteAsync()).MustSucceed();
        Assert.Null(await _server.SizeOfAsync(Key));
    }

    private Task<ProgramRun> TakeAsync() =>
        RunAsync("take", $"--endpoints={_node.Url}", $"--to={Url}", "--owner=mine", $"--scratch={_folder.Path}");

    private Task<ProgramRun> DeleteAsync() => RunAsync("delete", $"--at={Url}", "--owner=mine");

    private Task<ProgramRun> RunAsync(params string[] arguments) => ProgramRun.StartAsync(
        NodeProgram.Ours.File, ["snapshot", .. arguments, $"--s3-endpoint={_proxy.Url}"], environment: _variables);
}
