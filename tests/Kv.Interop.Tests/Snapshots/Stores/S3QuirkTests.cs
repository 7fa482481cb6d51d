using System.Net;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Kv.Backup;
using Kv.Interop.Tests.Processes;
using Kv.Testing;
using Microsoft.AspNetCore.Http;

namespace Kv.Interop.Tests.Snapshots.Stores;

/// <summary>Tests the S3 client against answers that other services, proxies and wrong settings give.</summary>
public sealed class S3QuirkTests
{
    private static readonly string[] Keys = ["a/1", "a/2", "a/3", "a/4", "a/5"];

    private readonly Dictionary<string, string> _variables =
        new() { ["AWS_ACCESS_KEY_ID"] = "id", ["AWS_SECRET_ACCESS_KEY"] = "secret" };

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_listing_without_a_token_is_continued_or_refused(bool knowsMarkers)
    {
        await using StoreProxy server = await StartAsync(request =>
        {
            string[] left =
                [.. Keys.Where(key => !knowsMarkers || string.CompareOrdinal(key, request.Query["marker"]) > 0)];
            string rows = string.Concat(left.Take(2).Select(key => $"<Contents><Key>{key}</Key></Contents>"));
            return Xml($"<ListBucketResult><IsTruncated>{left.Length > 2}</IsTruncated>{rows}</ListBucketResult>");
        });
        using S3Store store = Open(server);
        Task<string[]> listing = store.ListAsync("a/", Token).Select(each => each.Key).ToArrayAsync(Token).AsTask();

        if (knowsMarkers)
            Assert.Equal(Keys, await listing);
        else
            await MustFailAsync(() => listing, "cuts the listing short");
    }

    [Theory]
    [InlineData("<html><body>Please log in<br></body></html>", "text/html", "answers with a web page")]
    [InlineData("<html><body>Please log in</body></html>", "text/html", "answers with a web page")]
    [InlineData("<a><b></a>", "text/plain", "is not one of S3")]
    public async Task A_page_of_a_proxy_is_no_listing_and_no_stored_file(string page, string type, string error)
    {
        await using StoreProxy server = await StartAsync(_ => Results.Text(page, type));
        using S3Store store = Open(server);

        await MustFailAsync(() => store.ListAsync("a/", Token).ToArrayAsync(Token).AsTask(), error);
        if (type == "text/html")
            await MustFailAsync(() => store.CreateAsync("a/1", StoredObject.NoMetadata, Stream.Null, Token), error);
    }

    [Theory]
    [InlineData(400, "AuthorizationHeaderMalformed", "(the region is eu-north-1; set the bucket's")]
    [InlineData(400, "ExpiredToken", "said in the body")]
    [InlineData(400, null, "whether it needs https")]
    [InlineData(404, "NoSuchKey", null)]
    public async Task A_refused_lookup_gets_its_cause_from_a_read(int status, string? code, string? error)
    {
        _variables["AWS_REGION"] = "eu-north-1";
        await using StoreProxy server = await StartAsync(request => (request.Method, code) switch
        {
            ("HEAD", _) => Results.StatusCode(status == 404 ? 403 : status),
            (_, null) => Results.Text("Client sent an HTTP request to an HTTPS server.", statusCode: status),
            _ => Xml($"<Error><Code>{code}</Code><Message>said in the body</Message></Error>", status),
        });
        using S3Store store = Open(server);

        if (error is null)
            Assert.Null(await store.FindAsync("a/1", Token));
        else
            await MustFailAsync(() => store.FindAsync("a/1", Token), error);
    }

    [Fact]
    public async Task A_profile_gives_the_region_and_the_keys_of_the_moment()
    {
        using var folder = new TempDirectory();
        _variables.Clear();
        (_variables["AWS_PROFILE"], _variables["AWS_CONFIG_FILE"]) = ("backup", folder["config"]);
        Task WriteAsync(string id) => File.WriteAllTextAsync(
            folder["config"],
            $"[default]\nregion=other\n[profile backup]\r\nregion = sa-east-1\naws_access_key_id = {id}\n"
            + "aws_secret_access_key=s\n",
            Token);
        string signature = "";
        await using StoreProxy server = await StartAsync(request =>
        {
            signature = $"{request.Headers.Authorization}";
            return Results.NotFound();
        });
        await WriteAsync("first");
        using S3Store store = Open(server);

        await WriteAsync("second");
        await store.FindAsync("a/1", Token);

        Assert.Matches("Credential=second/[0-9]+/sa-east-1/", signature);
    }

    [Theory]
    [InlineData("S3_CA_PEM")]
    [InlineData("AWS_CA_BUNDLE")]
    public async Task An_issuing_CA_is_trusted_without_its_root(string variable)
    {
        using var folder = new TempDirectory();
        using X509Certificate2 root = Issue("root", issuer: null);
        using X509Certificate2 issuing = Issue("issuing", root);
        using X509Certificate2 other = Issue("other", root);
        await using StoreProxy server = await StartAsync(_ => Results.NotFound(), host => Issue(host, issuing));
        async Task<StoredObject?> FindAsync(X509Certificate2 trusted)
        {
            await File.WriteAllTextAsync(folder["ca"], trusted.ExportCertificatePem(), Token);
            _variables[variable] = variable == "S3_CA_PEM" ? trusted.ExportCertificatePem() : folder["ca"];
            using S3Store store = Open(server);
            return await store.FindAsync("a/1", Token);
        }

        Assert.Null(await FindAsync(issuing));
        await MustFailAsync(() => FindAsync(other), "for a private CA");
    }

    [Theory]
    [InlineData(409, "ObjectLockedByBucketPolicy", "The object is locked by the bucket policy.", true)]
    [InlineData(403, "AccessDenied", "Access Denied because object protected by object lock.", true)]
    [InlineData(403, "AccessDenied", "Access Denied", false)]
    public async Task A_refused_deletion_tells_a_lock_from_a_fault(int status, string code, string text, bool isLock)
    {
        await using StoreProxy server =
            await StartAsync(_ => Xml($"<Error><Code>{code}</Code><Message>{text}</Message></Error>", status));
        using S3Store store = Open(server);

        IOException refusal =
            await Assert.ThrowsAnyAsync<IOException>(() => store.DeleteAsync(new("a/1", 1, default), Token));

        Assert.Equal(isLock, refusal is ObjectLockedException);
    }

    private static X509Certificate2 Issue(string name, X509Certificate2? issuer)
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest($"CN={name}", key, HashAlgorithmName.SHA256);
        var names = new SubjectAlternativeNameBuilder();
        bool isHost = IPAddress.TryParse(name, out IPAddress? address);
        names.AddIpAddress(address ?? IPAddress.Loopback);
        request.CertificateExtensions.Add(
            isHost ? names.Build() : new X509BasicConstraintsExtension(true, false, 0, true));
        if (issuer is null)
            return request.CreateSelfSigned(DateTimeOffset.UtcNow.AddDays(-1), DateTimeOffset.UtcNow.AddDays(1));
        using X509Certificate2 issued =
            request.Create(issuer, issuer.NotBefore, issuer.NotAfter, [1, (byte)name.Length]);
        return issued.CopyWithPrivateKey(key);
    }

    private static IResult Xml(string text, int status = 200) =>
        Results.Text(text.Replace(">True<", ">true<", StringComparison.Ordinal), "application/xml", statusCode: status);

    private static async Task MustFailAsync(Func<Task> call, string error) =>
        Assert.Contains(error, (await Assert.ThrowsAsync<IOException>(call)).Message, StringComparison.Ordinal);

    private static async Task<StoreProxy> StartAsync(
        Func<HttpRequest, IResult> answer, Func<string, X509Certificate2>? certificate = null)
    {
        StoreProxy server = await StoreProxy.StartAsync(Loopback.NextAddress(), seed: 1, certificate);
        server.Intercept = request => Task.FromResult<IResult?>(answer(request));
        return server;
    }

    private S3Store Open(StoreProxy server) =>
        new("backups", new() { Endpoint = server.Url, RetryMax = 0, Variables = _variables.GetValueOrDefault });
}
