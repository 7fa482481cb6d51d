using System.Diagnostics;
using System.Runtime.CompilerServices;

namespace Kv.Testing;

/// <summary>Runs s3rver, an S3-compatible server that checks credentials, as a child process.
/// <c>tests/tools/get-s3rver.sh</c> downloads it.</summary>
/// <remarks>Unlike S3, it shows unfinished uploads as objects, and keeps aborted ones. Use MinIO for an archiver, which
/// may be stopped in the middle of a write.</remarks>
public sealed class S3rver : IDisposable
{
    public const string Bucket = "backups";
    public const string Id = "S3RVER";
    public const string Secret = "S3RVER";

    private const string Script =
        """
        const S3rver = require('s3rver');
        const [directory, bucket, refusals, address, cert, key] = process.argv.slice(1);
        const store = new S3rver({
          address, port: 0, directory, silent: true, allowMismatchedSignatures: false,
          configureBuckets: [{ name: bucket }], cert, key,
        });
        const serve = store.callback();
        let left = Number(refusals);
        store.callback = () => (request, response) => {
          const reject = status => request.resume().on('end', () => response.writeHead(status).end());
          if (cert) {
            if (!request.headers['x-amz-security-token']) return reject(403);
            if (request.headers['if-none-match']) return reject(501);
            const end = response.end.bind(response);
            response.end = (...body) => {
              if (response.statusCode !== 404) return end(...body);
              const denied = '<Error><Code>AccessDenied</Code><Message>Access Denied</Message></Error>';
              response.writeHead(403, { 'content-length': denied.length });
              return end(denied);
            };
          }
          if (request.method !== 'PUT' || left-- <= 0) return serve(request, response);
          console.log('it refuses');
          reject(500);
        };
        store.run().then(({ port }) => console.log(port), fault => { console.error(fault); process.exit(1); });
        """;

    private static readonly TimeSpan WaitTimeout = TimeSpan.FromSeconds(60);

    private readonly TempDirectory _directory = new();
    private readonly Process _process;

    private S3rver(int refusals, string host, string[] tls)
    {
        var start = new ProcessStartInfo("node", ["-e", Script, _directory.Path, Bucket, $"{refusals}", host, .. tls])
        {
            RedirectStandardOutput = true,
        };
        start.Environment["NODE_PATH"] = Modules();
        _process = Process.Start(start)!;
    }

    /// <summary>The listen address, as "host:port".</summary>
    public string Address { get; private set; } = "";

    /// <summary>The paths of the files in which s3rver stores objects, without labels and access checks.</summary>
    public IEnumerable<string> Objects =>
        Directory.EnumerateFiles(_directory.Path, "*._S3rver_object", SearchOption.AllDirectories)
            .Where(path => !path.Contains(".label.", StringComparison.Ordinal))
            .Where(path => !path.Contains(".access-", StringComparison.Ordinal));

    /// <param name="refusals">The number of initial writes that fail with a server error. Each failure prints "it
    /// refuses", which <see cref="ReadLineAsync"/> returns.</param>
    /// <param name="strict">If set, the server uses TLS with these PEM texts, requires a session token, rejects
    /// conditional writes, and returns 403 for a missing object, as S3 does without the right to list.</param>
    public static async Task<S3rver> StartAsync(
        int refusals = 0, string host = "127.0.0.1", (string Certificate, string Key)? strict = null)
    {
        var store = new S3rver(refusals, host, strict is { } pem ? [pem.Certificate, pem.Key] : []);
        if (await store.ReadLineAsync() is { } port)
        {
            store.Address = $"{host}:{port}";
            return store;
        }

        store.Dispose();
        throw new InvalidOperationException("s3rver does not listen; it may have said why above.");
    }

    /// <summary>Reads the process's next output line. Returns null if it has exited.</summary>
    public Task<string?> ReadLineAsync() => _process.StandardOutput.ReadLineAsync().WaitAsync(WaitTimeout);

    public void Dispose()
    {
        if (!_process.HasExited)
            _process.Kill();
        _process.WaitForExit();
        _process.Dispose();
        _directory.Dispose();
    }

    private static string Modules([CallerFilePath] string path = "")
    {
        string cache = Environment.GetEnvironmentVariable("KV_CACHE")
            ?? Path.GetFullPath(Path.Combine(Path.GetDirectoryName(path)!, "../../.cache"));
        string modules = Path.Combine(cache, "s3rver-3.7.1", "node_modules");
        return Directory.Exists(modules)
            ? modules
            : throw new InvalidOperationException($"{modules} is missing: run tests/tools/get-s3rver.sh.");
    }
}
