using System.Security.Cryptography;
using Etcdserverpb;
using Grpc.Core;
using Kv.Ctl.Connections;
using Kv.Ctl.Options;
using Kv.Ctl.Output;
using Kv.Ctl.Parsing;
using Kv.Files;
using Kv.Primitives;

namespace Kv.Ctl.Commands;

/// <summary>Downloads a snapshot into FILE.part, and renames it only once it is verified and on disk. A failure
/// therefore never damages an earlier backup of the same name.</summary>
internal static class SnapshotCommand
{
    private const int BufferBytes = 64 * 1024;

    public static Command Group => new("snapshot", "Save, inspect and restore snapshots")
    {
        Children =
        [
            new("save <filename>", "Save a snapshot of one endpoint to a file", SaveAsync), .. SnapshotFileCommands.All,
        ],
    };

    private static async Task SaveAsync(CommandContext context)
    {
        if (context.Arguments.Words is not [{ Length: > 0 } path])
            throw CommandException.BadArguments("snapshot save expects one argument <filename>");
        if (context.Settings.Endpoints is { Count: > 1 } all)
            throw Failed($"snapshot must be requested to one selected node, not multiple {Responses.Show(all)}");

        // A large snapshot takes longer than the default timeout, so only an explicit timeout applies.
        TimeSpan? limit = context.Arguments.Has(GlobalFlags.CommandTimeout) ? context.Client.CommandTimeout : null;
        context.Terminal.TrapSignals();
        using DraftFile file = Create(path + ".part");
        string version;
        try
        {
            version = await context.Client.RunAsync(
                (member, call) => DownloadAsync(member, call, file.Content),
                new(IsRepeatable: false, limit),
                context.Terminal.Interrupted);
            Verify(file.Content);
            file.Commit(path);
        }
        catch (Exception failure) when (
            failure is CommandException or IOException or UnauthorizedAccessException or OperationCanceledException)
        {
            file.Delete();
            throw Failed(failure is OperationCanceledException ? "context canceled" : failure.Message);
        }

        context.Terminal.WriteLine($"Snapshot saved at {path}");
        if (version.Length > 0)
            context.Terminal.WriteLine($"Server version {version}");
    }

    private static DraftFile Create(string path)
    {
        try
        {
            return new DraftFile(path);
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            throw Failed($"could not open {path} ({failure.Message})");
        }
    }

    /// <summary>Returns the storage version, which servers before 3.6 leave empty.</summary>
    private static async Task<string> DownloadAsync(MemberConnection member, CallOptions options, FileStream file)
    {
        using var call = member.OpenStream(Rpc.Snapshot, new SnapshotRequest(), options);
        string? version = null;
        long received = 0;
        using IDisposable? shown = TerminalProgress.Show(() => $"{received >> 20} MiB received");
        await foreach (SnapshotResponse chunk in call.ResponseStream.ReadAllAsync())
        {
            version ??= chunk.Version;
            file.Write(chunk.Blob.Span);
            received += chunk.Blob.Length;
        }

        return version ?? "";
    }

    // A snapshot ends with the SHA-256 of everything before it.
    private static void Verify(FileStream file)
    {
        using var hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        Span<byte> buffer = new byte[BufferBytes];
        file.Position = 0;
        for (long left = file.Length - SHA256.HashSizeInBytes; left > 0; left -= BufferBytes)
        {
            Span<byte> part = buffer[..(int)Math.Min(left, BufferBytes)];
            file.ReadExactly(part);
            hash.AppendData(part);
        }

        if (!buffer[..file.Read(buffer)].SequenceEqual(hash.GetHashAndReset()))
            throw Failed($"sha256 checksum is missing or wrong [bytes: {file.Length}]");
    }

    private static CommandException Failed(string message) => new(ExitCode.Interrupted, message);
}
