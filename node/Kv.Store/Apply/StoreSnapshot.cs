using Kv.Files;
using Kv.Files.Pages;

namespace Kv.Store;

/// <summary>One commit of the database file with its index, term and members, for sending to another member. Data and
/// metadata come from the same read transaction, so they always match. The file cannot shrink below the snapshot's size
/// until it is disposed. Not thread-safe.</summary>
public sealed class StoreSnapshot : IDisposable
{
    private readonly ReadTransaction _read;
    private readonly PagesReader _reader;
    private readonly MemberList _members;

    private StoreSnapshot(ReadTransaction read)
    {
        _read = read;
        _reader = new PagesReader(read);
        _members = MemberList.Load(_reader);
        Index = _reader.ReadNumber(MetaKeys.ConsistentIndex);
        Term = _reader.ReadNumber(MetaKeys.Term);
    }

    /// <summary>The index of the last entry in the snapshot.</summary>
    public ulong Index { get; }

    /// <summary>The term of the last entry in the snapshot.</summary>
    public ulong Term { get; }

    /// <summary>The path of the database file.</summary>
    public string Path => _read.Path;

    /// <summary>The size of the snapshot.</summary>
    public long Bytes => _read.Bytes;

    public MemberList Members => _members;

    /// <summary>Opens the committed data as a snapshot for another member. The caller must dispose it. Thread-safe.
    /// </summary>
    /// <exception cref="CorruptDataException">The stored index, term or membership is corrupt.</exception>
    public static StoreSnapshot Begin(Backend backend)
    {
        ReadTransaction read = backend.BeginRead();
        try
        {
            return new StoreSnapshot(read);
        }
        catch
        {
            read.Dispose();
            throw;
        }
    }

    /// <summary>Returns the applied index of the database file at <paramref name="path"/>, or 0 if it has none.
    /// </summary>
    /// <exception cref="CorruptDataException">The file is not a valid database.</exception>
    public static ulong ReadIndex(IDisk disk, string path)
    {
        using var pages = PageFile.Open(disk, path, new PageFileOptions { ReadOnly = true });
        using ReadTransaction read = pages.BeginRead();
        return new PagesReader(read).ReadNumber(MetaKeys.ConsistentIndex);
    }

    /// <summary>Inspects the database file at <paramref name="path"/>, which must not be in use.</summary>
    /// <exception cref="CorruptDataException">The file is not a valid database.</exception>
    public static T Read<T>(IDisk disk, string path, Func<StoreSnapshot, T> look)
    {
        using var pages = PageFile.Open(disk, path, new PageFileOptions { ReadOnly = true });
        using var store = new StoreSnapshot(pages.BeginRead());
        return look(store);
    }

    public bool TryGet(StoreBucket bucket, ReadOnlySpan<byte> key, out byte[] value) =>
        _reader.TryGet(bucket, key, out value);

    /// <inheritdoc cref="ReadTransaction.CheckRows"/>
    public bool CheckRows() => _read.CheckRows();

    /// <inheritdoc cref="CheckedStore.Check"/>
    public CheckedStore? CheckAndLoad(Func<bool> hasRoom, Action<long>? onProgress) =>
        CheckedStore.Check(_read, hasRoom, onProgress);

    /// <summary>Encodes the membership as the v2 store that etcd sends in a snapshot message.</summary>
    public byte[] ToV2StoreJson() => _members.ToV2StoreJson();

    /// <summary>Reads the snapshot from <paramref name="offset"/> into <paramref name="destination"/>. Returns a short
    /// count only at the end.</summary>
    public int Read(long offset, Span<byte> destination) => _read.ReadSnapshot(offset, destination);

    public void Dispose() => _read.Dispose();
}
