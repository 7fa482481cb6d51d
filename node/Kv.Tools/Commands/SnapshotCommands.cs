using System.CommandLine;
using System.Globalization;
using System.Text.RegularExpressions;
using Kv.Primitives;
using Kv.Snapshots;

namespace Kv.Tools.Commands;

/// <summary>The <c>snapshot take</c> and <c>snapshot delete</c> commands, run by the operator's Jobs or by hand. They
/// have no counterpart in <c>etcdutl</c>, which never contacts running members.</summary>
internal sealed class SnapshotCommands(TextWriter output, TextWriter error)
{
    private const int ExitOk = 0;
    private const int ExitError = 1;

    private readonly Option<string> _owner = new("--owner")
    {
        Description = "ID of the snapshot's owner; a snapshot with a different owner is never overwritten or deleted",
        Required = true,
    };

    private readonly Option<string?> _s3Endpoint = new("--s3-endpoint")
    {
        Description = "URL of an S3-compatible service (default: AWS); credentials are read from AWS_ACCESS_KEY_ID and "
            + "AWS_SECRET_ACCESS_KEY",
    };

    private readonly Option<string?> _s3Region = new("--s3-region") { Description = "S3 region (default: us-east-1)" };

    private readonly Option<string?> _messageFile = new("--message-file")
    {
        Description = "also write the result or the error to this file",
    };

    public Command Take()
    {
        var endpoints = new Option<string>("--endpoints")
        {
            Description = "comma-separated client URLs of the members",
            Required = true,
        };
        var to = new Option<string>("--to")
        {
            Description = "where to store the snapshot: file:///folder/name or s3://bucket/name",
            Required = true,
        };
        var authority = new Option<string?>("--cacert")
        {
            Description = "CA bundle for verifying the members (default: the system's roots)",
        };
        var certificate = new Option<string?>("--cert")
        {
            Description = "client certificate to present to the members",
        };
        var key = new Option<string?>("--key") { Description = "private key for --cert" };
        var cluster = new Option<string?>("--cluster-id")
        {
            Description = "expected cluster ID, in hexadecimal",
        };
        var scratch = new Option<string>("--scratch")
        {
            Description = "directory that holds the snapshot until it is verified",
            DefaultValueFactory = _ => Path.GetTempPath(),
        };
        var command = new Command("take", "Takes a verified snapshot of a running cluster")
        {
            endpoints, authority, certificate, key, cluster, to, _owner, scratch, _s3Endpoint, _s3Region, _messageFile,
        };
        command.SetAction((parsed, cancellationToken) => DoAsync(parsed, async () =>
        {
            // Lower the CPU priority, because a latency-sensitive member may run on the same machine.
            ThreadPriorities.LowerPriority();
            var options = new TakeOptions
            {
                Endpoints = ReadEndpoints(parsed.GetRequiredValue(endpoints)),
                OwnerUid = ReadOwner(parsed),
                ScratchFolder = parsed.GetRequiredValue(scratch),
                ClusterId = ReadId(parsed.GetValue(cluster)),
                CaFile = parsed.GetValue(authority),
                CertificateFile = parsed.GetValue(certificate),
                KeyFile = parsed.GetValue(key),
                Login = UserLogin.FromEnvironment(),
            };
            using ISnapshotStorage storage = Open(parsed, to);
            return (await new SnapshotTaker(storage, options).RunAsync(cancellationToken)).ToJson();
        }));
        return command;
    }

    public Command Delete()
    {
        var at = new Option<string>("--at")
        {
            Description = "location of the snapshot: file:///folder/name or s3://bucket/name",
            Required = true,
        };
        var command = new Command("delete", "Deletes a snapshot if it belongs to the given owner")
        {
            at, _owner, _s3Endpoint, _s3Region, _messageFile,
        };
        command.SetAction((parsed, cancellationToken) => DoAsync(parsed, async () =>
        {
            using ISnapshotStorage storage = Open(parsed, at);
            await storage.DeleteAsync(ReadOwner(parsed), cancellationToken);
            return "{}";
        }));
        return command;
    }

    public Command Latest()
    {
        var folder = new Option<string>("--in")
        {
            Description = "folder to search, with its subfolders: file:///folder or s3://bucket/prefix",
            Required = true,
        };
        var before = new Option<DateTimeOffset?>("--before")
        {
            Description = "ignore snapshots written at or after this time, such as 2026-01-31T12:00:00Z",
        };
        var command = new Command("latest", "Counts the snapshots in a folder and prints the newest")
        {
            folder, before, _s3Endpoint, _s3Region, _messageFile,
        };
        command.SetAction((parsed, cancellationToken) => DoAsync(parsed, async () => (await LatestSnapshot.FindAsync(
            SnapshotStorageFactory.ParseLocation(parsed.GetRequiredValue(folder)),
            parsed.GetValue(before),
            new S3Settings(parsed.GetValue(_s3Endpoint), parsed.GetValue(_s3Region)),
            cancellationToken)).ToJson()));
        return command;
    }

    private ISnapshotStorage Open(ParseResult parsed, Option<string> location) => SnapshotStorageFactory.Open(
        SnapshotStorageFactory.ParseLocation(parsed.GetRequiredValue(location)),
        new S3Settings(parsed.GetValue(_s3Endpoint), parsed.GetValue(_s3Region)));

    private async Task<int> DoAsync(ParseResult parsed, Func<Task<string>> run)
    {
        string? messageFile = parsed.GetValue(_messageFile);
        try
        {
            string answer = await run();
            await output.WriteLineAsync(answer);
            if (messageFile is not null)
                await File.WriteAllTextAsync(messageFile, answer);
            return ExitOk;
        }
        catch (Exception fault) when (
            fault is CommandFailedException or IOException or UnauthorizedAccessException or OperationCanceledException)
        {
            string text = fault is OperationCanceledException ? "the command was interrupted" : fault.Message;
            await error.WriteLineAsync($"Error: {text}");
            if (messageFile is not null)
                await File.WriteAllTextAsync(messageFile, TakenSnapshot.ErrorJson(text));
            return ExitError;
        }
    }

    private string ReadOwner(ParseResult parsed)
    {
        string owner = parsed.GetRequiredValue(_owner);
        return Regex.IsMatch(owner, "^[A-Za-z0-9-]{1,64}$", RegexOptions.CultureInvariant)
            ? owner
            : throw new CommandFailedException("--owner must be 1 to 64 letters, digits or hyphens");
    }

    private static Uri[] ReadEndpoints(string text) =>
    [
        .. text.Split(',', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries).Select(each =>
            Uri.TryCreate(each, UriKind.Absolute, out Uri? url) && url.Scheme is "http" or "https"
                ? url
                : throw new CommandFailedException($"--endpoints: '{each}' is not a valid client URL")),
    ];

    private static ulong ReadId(string? text)
    {
        if (string.IsNullOrEmpty(text))
            return 0;
        return ulong.TryParse(text, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out ulong id)
            ? id
            : throw new CommandFailedException($"--cluster-id: '{text}' is not a hexadecimal cluster ID");
    }
}
