using System.Collections.Concurrent;
using System.Diagnostics;
using System.Diagnostics.CodeAnalysis;
using System.Net;
using System.Net.Sockets;

namespace Kv.Benchmarks.Loads;

/// <summary>A TCP proxy that delays the bytes of each direction by a fixed time, as a distant link does. It uses
/// threads of its own, because a thread sleeps more exactly than the runtime's timers fire.</summary>
internal sealed class DelayProxy(IPEndPoint target, TimeSpan delay)
{
    private const int PieceBytes = 64 * 1024;

    // While this many pieces of one direction wait, the proxy stops reading.
    private const int PiecesMax = 1024;

    /// <summary>Forwards connections until it is stopped.</summary>
    public async Task RunAsync(IPEndPoint address, CancellationToken stop)
    {
        using var listener = new TcpListener(address);
        listener.Start();
        while (true)
        {
            Socket client = await listener.AcceptSocketAsync(stop);
            _ = OnOwnThread(() => Forward(client));
        }
    }

    private static Task OnOwnThread(Action action) => Task.Factory.StartNew(
        action, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);

    private static void Receive(Socket from, BlockingCollection<Piece> pieces)
    {
        byte[] buffer = new byte[PieceBytes];
        try
        {
            while (from.Receive(buffer) is > 0 and int count)
                pieces.Add(new Piece(buffer[..count], Stopwatch.GetTimestamp()));
        }
        catch (SocketException)
        {
            // A reset ends the connection in the same way as a close.
        }

        pieces.CompleteAdding();
    }

    private void Forward(Socket client)
    {
        using (client)
        using (var server = new Socket(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true })
        {
            client.NoDelay = true;
            try
            {
                server.Connect(target);
            }
            catch (SocketException)
            {
                return; // The target has not started yet, and the client tries again.
            }

            Task responses = OnOwnThread(() => Copy(server, client));
            Copy(client, server);
            responses.Wait();
        }
    }

    /// <summary>Copies one direction of a connection until the sender closes it.</summary>
    [SuppressMessage("ApiDesign", "RS0030", Justification = "The delay is the purpose, so there is no event to await.")]
    private void Copy(Socket from, Socket to)
    {
        using var pieces = new BlockingCollection<Piece>(PiecesMax);
        Task receiving = OnOwnThread(() => Receive(from, pieces));
        foreach (Piece piece in pieces.GetConsumingEnumerable())
        {
            TimeSpan remaining = delay - Stopwatch.GetElapsedTime(piece.ArrivedAt);
            if (remaining > TimeSpan.Zero)
                Thread.Sleep((int)Math.Ceiling(remaining.TotalMilliseconds));

            // If the receiver has closed, the other direction notices that and tells the sender.
            to.Send(piece.Bytes, SocketFlags.None, out _);
        }

        receiving.Wait();
        try
        {
            to.Shutdown(SocketShutdown.Both);
        }
        catch (SocketException)
        {
            // The receiver has closed first.
        }
    }

    private sealed record Piece(byte[] Bytes, long ArrivedAt);
}
