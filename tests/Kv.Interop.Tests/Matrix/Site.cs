using System.Net;
using System.Net.Sockets;
using Kv.Interop.Tests.Matrix.Volumes;
using Kv.Interop.Tests.Processes;
using Microsoft.Win32.SafeHandles;

namespace Kv.Interop.Tests.Matrix;

/// <summary>A folder and a network namespace for one cluster at a time. A data directory has its peers' addresses, so
/// its copies can run side by side only in separate networks.</summary>
internal sealed class Site(string folder, SafeFileHandle network) : IDisposable
{
    private const int NetworkKind = 0x40000000;
    private const string OwnNetwork = "/proc/thread-self/ns/net";

    private static readonly SafeFileHandle Home = Linux.Open("/proc/self/ns/net", isWritable: false);

    public string Folder => folder;

    public static async Task<Site> CreateAsync(string folder)
    {
        SafeFileHandle home = Home;
        Linux.Require(Linux.Unshare(NetworkKind), "create a network namespace");
        var site = new Site(folder, Linux.Open(OwnNetwork, isWritable: false));
        Linux.Require(Linux.Enter(home, NetworkKind), "leave a network namespace");
        (await site.Inside(() => ProgramRun.StartAsync("ip", ["link", "set", "lo", "up"]))).MustSucceed();
        return site;
    }

    /// <summary>A socket or a process stays in the network of the thread that created it.</summary>
    public T Inside<T>(Func<T> create)
    {
        Linux.Require(Linux.Enter(network, NetworkKind), "enter a network namespace");
        try
        {
            return create();
        }
        finally
        {
            Linux.Require(Linux.Enter(Home, NetworkKind), "leave a network namespace");
        }
    }

    public async ValueTask<Stream> ConnectAsync(SocketsHttpConnectionContext context, CancellationToken cancelled)
    {
        Socket socket = Inside(() => new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp));
        try
        {
            socket.NoDelay = true;
            await socket.ConnectAsync(IPAddress.Loopback, context.DnsEndPoint.Port, cancelled);
            return new NetworkStream(socket, ownsSocket: true);
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }

    public void Dispose() => network.Dispose();
}
