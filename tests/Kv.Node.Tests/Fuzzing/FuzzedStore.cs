using Etcdserverpb;
using Google.Protobuf;
using Kv.Files;
using Kv.Files.Pages;
using Kv.Node.Tests.Store;
using Kv.Store;
using Kv.Testing;
using Kv.Testing.Members;

namespace Kv.Node.Tests.Fuzzing;

/// <summary>A small store in memory. Each input gets its own, so that a finding depends on nothing else.</summary>
internal sealed class FuzzedStore : IDisposable
{
    public const int PageSize = 1024;

    private const string Path = "/db";

    private static readonly Lazy<byte[]> Filled = new(Fill);

    private readonly SimulatedDisk _disk = new(new Random(1));
    private Backend? _backend;

    public FuzzedStore(byte[]? file = null)
    {
        using IFile written = _disk.Open(Path, FileAccessMode.Create);
        written.Write(0, file ?? Filled.Value);
    }

    /// <summary>A copy of a page file with keys, history, a lease and a user.</summary>
    public static byte[] File => [.. Filled.Value];

    public StoreParts Parts { get; private set; } = null!;

    /// <summary>Opens the store, or commits it and opens it again.</summary>
    public FuzzedStore Open()
    {
        _backend?.ForceCommit();
        _backend?.Dispose();
        _backend = null;
        var pages = new PageFileOptions { PageSize = PageSize, GrowBytes = 0, ReservedBytes = 1 << 20 };
        _backend = Backend.Open(_disk, Path, new BackendOptions { CommitLane = new InlineLane(), Pages = pages });
        Parts = TestStoreFactory.Open(_backend, new ManualLane(), new NoTokens(), ttlMin: 1);
        return this;
    }

    public KvError Apply(byte[] entry, Reply? reply = null)
    {
        ulong index = _backend!.ConsistentIndex + 1;
        KvError error = new Applier(Parts, clusterId: 1, memberId: 2).Apply(index, term: 1, entry, reply);
        _backend.SetConsistentIndex(index, term: 1);
        return error;
    }

    public void Dispose()
    {
        _backend?.Dispose();
        _disk.Dispose();
    }

    private static byte[] Fill()
    {
        using FuzzedStore store = new FuzzedStore([]).Open();
        InternalRaftRequest[] requests =
        [
            new() { LeaseGrant = new() { ID = 1, TTL = 10 } },
            new() { AuthUserAdd = new() { Name = "u", HashedPassword = "aGFzaA==" } },
            .. Enumerable.Range(0, 16).Select(index => new InternalRaftRequest
            {
                Put = Some.Put($"{(char)('a' + (index % 6))}", new string('v', index * index * 5), lease: index % 2),
            }),
            new() { DeleteRange = Some.Delete("b") },
        ];
        Assert.All(requests, request => Assert.Equal(KvError.None, store.Apply(request.ToByteArray())));
        store.Open();
        using IFile file = store._disk.Open(Path, FileAccessMode.Read);
        byte[] bytes = new byte[file.Length];
        file.Read(0, bytes);
        return bytes;
    }
}
