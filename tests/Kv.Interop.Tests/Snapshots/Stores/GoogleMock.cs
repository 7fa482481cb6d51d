using System.Buffers.Binary;
using System.Buffers.Text;
using System.Globalization;
using System.Net;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Kv.Files;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.Extensions.Logging;

namespace Kv.Interop.Tests.Snapshots.Stores;

/// <summary>The part of Google Cloud Storage's JSON API that kv-backup uses, and the token of the metadata server. It
/// is written from Google's documents. It uses two freedoms that they leave to the service: a page has only two items,
/// and an upload's first request is stored only in part.</summary>
public sealed class GoogleMock : StoreServer
{
    private const string IdentityToken = "token-of-the-pod";
    private const int Quantum = 256 << 10;

    private readonly RSA _key = RSA.Create(2048);
    private readonly Lock _lock = new();
    private readonly SortedDictionary<string, Upload> _objects = [with(StringComparer.Ordinal)];
    private readonly List<Upload> _uploads = []; // the index is the ID and the generation
    private WebApplication _site = null!;

    public override string Scheme => "gs";

    public override Dictionary<string, string> Credentials => CredentialsOf(_key);

    public override (Dictionary<string, string>, string) WrongCredentials
    {
        get
        {
            using var other = RSA.Create(2048);
            return (CredentialsOf(other), "Invalid Credentials");
        }
    }

    public override IResult Full => Error(403, "quotaExceeded", "no room");

    /// <summary>The end of the retention period of the objects in a folder.</summary>
    public (string Folder, DateTime Until)? Retention { get; set; }

    public static IResult Error(int code, string reason, string message) => Results.Json(
        new { error = new { code, message, errors = new[] { new { domain = "global", reason, message } } } },
        statusCode: code);

    public override string[] Flags(string prefix = "", string? service = null) =>
        [$"--{prefix}gcs-endpoint={SettingsFor(service).Endpoint}"];

    public override async ValueTask InitializeAsync()
    {
        WebApplicationBuilder builder = WebApplication.CreateSlimBuilder();
        builder.Logging.ClearProviders();
        builder.WebHost.ConfigureKestrel(kestrel => kestrel.Listen(IPEndPoint.Parse(Address)));
        _site = builder.Build();
        _site.Run(async context =>
        {
            using var body = new MemoryStream();
            await context.Request.Body.CopyToAsync(body);
            IResult result;
            lock (_lock)
                result = Serve(context, body.ToArray());
            await result.ExecuteAsync(context);
        });
        await _site.StartAsync();
    }

    public override async ValueTask DisposeAsync()
    {
        await _site.DisposeAsync();
        _key.Dispose();
        await base.DisposeAsync();
    }

    private static Dictionary<string, string> CredentialsOf(RSA key) => new()
    {
        ["GOOGLE_CREDENTIALS_JSON"] = JsonSerializer.Serialize(new
        {
            type = "service_account",
            client_email = "backup@project.test",
            private_key = key.ExportPkcs8PrivateKeyPem(),
        }),
    };

    private IResult Serve(HttpContext context, byte[] body)
    {
        HttpRequest request = context.Request;
        string path = context.Features.Get<IHttpRequestFeature>()!.RawTarget.Split('?')[0];
        if (path == "/computeMetadata/v1/instance/service-accounts/default/token")
            return Results.Json(new { access_token = IdentityToken, expires_in = 3600, token_type = "Bearer" });
        if (Regex.Match(path, "^(/upload)?/storage/v1/b/([^/]+)/o(?:/([^/]+))?$") is not { Success: true } route)
            return Results.NotFound();
        if (!IsAuthentic(request.Headers.Authorization.ToString()))
            return Error(401, "authError", "Invalid Credentials");
        if (route.Groups[2].Value != Bucket)
            return Error(404, "notFound", "The specified bucket does not exist.");
        if (route.Groups[1].Success)
            return request.Method == "POST" ? Begin(context, body) : Continue(context, body);
        if (!route.Groups[3].Success)
            return List($"{request.Query["prefix"]}", $"{request.Query["pageToken"]}");

        string name = Uri.UnescapeDataString(route.Groups[3].Value);
        if (!_objects.TryGetValue(name, out Upload? found)
            || (request.Query.TryGetValue("generation", out var wanted) && wanted != $"{found.Generation}"))
        {
            return Error(404, "notFound", $"No such object: {Bucket}/{name}");
        }

        if (request.Method == "GET")
        {
            return request.Query["alt"] == "media"
                ? Results.Stream(new MemoryStream([.. found.Content]), enableRangeProcessing: true)
                : Results.Json(Describe(found));
        }

        if (LockOf(found) > DateTime.UtcNow)
            return Error(403, "retentionPolicyNotMet", $"Object '{name}' is subject to the bucket's retention policy");
        _objects.Remove(name);
        return Results.NoContent();
    }

    private bool IsAuthentic(string authorization) => authorization == $"Bearer {IdentityToken}"
        || (authorization.Split(' ')[^1].Split('.') is [var header, var claims, var signature] && _key.VerifyData(
            Encoding.ASCII.GetBytes($"{header}.{claims}"),
            Base64Url.DecodeFromChars(signature),
            HashAlgorithmName.SHA256,
            RSASignaturePadding.Pkcs1));

    private IResult Begin(HttpContext context, byte[] body)
    {
        JsonNode resource = JsonNode.Parse(body)!;
        var upload = new Upload((string)resource["name"]!, _uploads.Count + 1, resource["metadata"])
        {
            IsConditional = context.Request.Query["ifGenerationMatch"] == "0",
        };
        if (upload.IsConditional && _objects.ContainsKey(upload.Name))
            return Error(412, "conditionNotMet", "At least one of the pre-conditions you specified did not hold.");
        _uploads.Add(upload);
        context.Response.Headers.Location =
            $"http://{context.Request.Host}/upload/storage/v1/b/{Bucket}/o?upload_id={upload.Generation}";
        return Results.Ok();
    }

    private IResult Continue(HttpContext context, byte[] body)
    {
        Upload upload = _uploads[int.Parse(context.Request.Query["upload_id"]!, CultureInfo.InvariantCulture) - 1];
        if (upload.Created is not null)
            return Results.Json(Describe(upload));
        Match range =
            Regex.Match($"{context.Request.Headers.ContentRange}", @"^bytes (?:\*|(\d+)-(\d+))/(?:\*|(\d+))$");
        string stored = $"{upload.Content.Count}";
        bool isFinal = range.Groups[3].Success;
        bool continues = $"{range.Groups[1]}-{range.Groups[2]}" == $"{stored}-{upload.Content.Count + body.Length - 1}";
        if (!range.Success || (!isFinal && body.Length % Quantum != 0) || (body.Length > 0 && !continues))
            return Error(400, "invalid", $"invalid Content-Range after {stored} bytes");

        upload.Content.AddRange(stored == "0" && !isFinal && body.Length > Quantum ? body[..^Quantum] : body);
        if (!isFinal || range.Groups[3].Value != $"{upload.Content.Count}")
        {
            if (upload.Content.Count > 0)
                context.Response.Headers.Range = $"bytes=0-{upload.Content.Count - 1}";
            return Results.StatusCode(308);
        }

        byte[] crc = new byte[sizeof(uint)];
        BinaryPrimitives.WriteUInt32BigEndian(crc, Crc32C.Compute([.. upload.Content]));
        if (context.Request.Headers["X-Goog-Hash"] != $"crc32c={Convert.ToBase64String(crc)}")
            return Error(400, "invalid", "The CRC32C does not match.");
        if (upload.IsConditional && _objects.ContainsKey(upload.Name))
            return Error(412, "conditionNotMet", "At least one of the pre-conditions you specified did not hold.");
        upload.Created = DateTime.UtcNow;
        return Results.Json(Describe(_objects[upload.Name] = upload));
    }

    private IResult List(string prefix, string after)
    {
        Upload[] rest =
        [
            .. _objects.Values.Where(each =>
                each.Name.StartsWith(prefix, StringComparison.Ordinal) && string.CompareOrdinal(each.Name, after) > 0),
        ];
        return Results.Json(new
        {
            items = rest.Length > 0 ? rest.Take(2).Select(Describe) : null,
            nextPageToken = rest.Length > 2 ? rest[1].Name : null,
        });
    }

    private DateTime? LockOf(Upload stored) =>
        Retention is var (folder, until) && stored.Name.StartsWith(folder, StringComparison.Ordinal) ? until : null;

    private object Describe(Upload stored) => new
    {
        name = stored.Name,
        size = $"{stored.Content.Count}",
        generation = $"{stored.Generation}",
        metadata = stored.Metadata,
        timeCreated = stored.Created,
        retentionExpirationTime = LockOf(stored),
    };

    private sealed record Upload(string Name, int Generation, JsonNode? Metadata)
    {
        public List<byte> Content { get; } = [];

        public bool IsConditional { get; init; }

        public DateTime? Created { get; set; }
    }
}
