using System.Diagnostics;
using Etcdserverpb;
using Google.Protobuf;
using Grpc.Core;
using Kv.Interop.Tests.Processes;
using Kv.Interop.Tests.Wire;

namespace Kv.Interop.Tests.Differential;

/// <summary>The model or a member: a data directory, the process that currently runs on it, and a client for it.
/// </summary>
internal sealed class Server(NodeProgram program, NodeSettings settings) : IAsyncDisposable
{
    /// <summary>Ends a hang. No wait comes near it, even on a busy machine.</summary>
    public static readonly TimeSpan WaitMax = TimeSpan.FromSeconds(90);

    private static readonly TimeSpan RetryInterval = TimeSpan.FromMilliseconds(20);
    private static readonly TimeSpan ProbeMax = TimeSpan.FromMilliseconds(500);
    private static readonly RangeRequest Probe = new() { Key = ByteString.CopyFromUtf8("probe") };

    private NodeProcess? _process;
    private RawGrpc? _grpc;

    /// <summary>The program that runs, or that the next start will run.</summary>
    public NodeProgram Program { get; set; } = program;

    public NodeSettings Settings { get; set; } = settings;

    public NodeProcess Process => _process ?? throw new InvalidOperationException($"{this} is not running.");

    public bool IsStarted => _process is not null;

    /// <summary>The output of the running process.</summary>
    public string Output => _process?.Output ?? "";

    /// <summary>Starts the process, and does not wait until it serves.</summary>
    public void Launch()
    {
        // With one thread and fewer collections, etcd needs much less of the CPU that all servers share.
        var variables = new Dictionary<string, string>(Settings.Environment) { ["GOMAXPROCS"] = "1", ["GOGC"] = "400" };
        _process = NodeProcess.Launch(Program, Settings with { Environment = variables });
        _grpc = new RawGrpc(_process.Url);
    }

    public async Task KillAsync()
    {
        MustNotHaveExited();
        await DisposeAsync();
    }

    public async Task StopAsync()
    {
        MustNotHaveExited();
        await Process.StopAsync();
        await DisposeAsync();
    }

    public void DeleteData() => Directory.Delete(Settings.DataDirectory, recursive: true);

    /// <summary>Sends a request once. A broken connection gives an answer that is unknown.</summary>
    public async Task<Answer> SendAsync(IMessage request, TimeSpan? within = null)
    {
        (string method, MessageParser parser) = ApiMethod.Of(request);
        try
        {
            RawAnswer answer = await _grpc!.CallAsync(method, [request.ToByteArray()]).WaitAsync(within ?? WaitMax);
            if (!answer.Succeeded)
                return new Answer(answer.Code < 0 ? StatusCode.Unavailable : (StatusCode)answer.Code, answer.Detail);
            IMessage response = parser.ParseFrom(Assert.Single(answer.Messages));
            if (response is not StatusResponse)
                ResponseNormalizer.Normalize(request, response);
            return new Answer(StatusCode.OK, "", response);
        }
        catch (Exception broken) when (broken is HttpRequestException or IOException or OperationCanceledException
            or TimeoutException or ObjectDisposedException)
        {
            return new Answer(StatusCode.Unavailable, broken.Message);
        }
    }

    /// <summary>Sends a request until an answer is accepted. The request must be safe to repeat.</summary>
    public async Task<Answer> RepeatAsync(IMessage request, Predicate<Answer> isAccepted, TimeSpan? eachWithin = null)
    {
        var waited = Stopwatch.StartNew();
        PeriodicTimer? pause = null;
        try
        {
            while (true)
            {
                Answer answer = await SendAsync(request, eachWithin);
                if (isAccepted(answer))
                    return answer;
                MustNotHaveExited();
                Assert.True(waited.Elapsed < WaitMax, $"{this} keeps answering {request} with {answer}");
                await (pause ??= new PeriodicTimer(RetryInterval)).WaitForNextTickAsync();
            }
        }
        finally
        {
            pause?.Dispose();
        }
    }

    /// <summary>Repeats a request until it succeeds, and returns the response.</summary>
    public async Task<T> AskAsync<T>(IMessage request) =>
        (T)(await RepeatAsync(request, answer => answer.Succeeded)).Response!;

    /// <summary>Waits until the server has a leader, and has applied all that is committed.</summary>
    /// <returns>The current revision.</returns>
    public async Task<long> CatchUpAsync()
    {
        // A follower of a dead leader would take seconds to give up, so a slow read is sent again.
        Answer read = await RepeatAsync(Probe, answer => answer.Succeeded, ProbeMax);
        return ((RangeResponse)read.Response!).Header.Revision;
    }

    public RawStream OpenWatchStream() => _grpc!.Open("/etcdserverpb.Watch/Watch");

    public void MustNotHaveExited()
    {
        if (_process is { HasExited: true })
            Assert.Fail($"{this} has exited by itself, with the code {_process.ExitCode}.");
    }

    public async ValueTask DisposeAsync()
    {
        NodeProcess? process = _process;
        _process = null;
        if (process is not null)
            await process.DisposeAsync();
        _grpc?.Dispose();
    }

    public override string ToString() => $"{Settings.Name} ({Program})";
}
