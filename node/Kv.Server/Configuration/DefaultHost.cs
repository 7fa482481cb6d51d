using System.Globalization;
using System.Net.NetworkInformation;
using System.Net.Sockets;
using Kv.Primitives;
using Microsoft.Extensions.Logging;

namespace Kv.Server.Configuration;

/// <summary>As in etcd, a member that listens on 0.0.0.0 advertises the machine's address instead of the default URL,
/// which other machines cannot reach.</summary>
internal static class DefaultHost
{
    /// <summary>The first IPv4 address of the interface that has the default route, or null.</summary>
    public static string? Find()
    {
        try
        {
            // Columns: interface, destination, gateway, flags, references, use, metric, mask.
            string? name = File.ReadLines("/proc/net/route")
                .Select(line => line.Split('\t'))
                .Where(route => route is [_, "00000000", _, _, _, _, _, "00000000", ..])
                .MinBy(route => long.Parse(route[6], CultureInfo.InvariantCulture))?[0];
            return NetworkInterface.GetAllNetworkInterfaces()
                .Where(each => each.Name == name)
                .SelectMany(each => each.GetIPProperties().UnicastAddresses)
                .FirstOrDefault(each => each.Address.AddressFamily == AddressFamily.InterNetwork)?.Address.ToString();
        }
        catch (Exception fault) when (
            fault is IOException or UnauthorizedAccessException or NetworkInformationException)
        {
            return null;
        }
    }

    /// <summary>Derives the advertised URLs and the initial cluster, if they have their default values.</summary>
    public static void Apply(Settings settings, Func<string?> find)
    {
        const string PeerUrls = "initial-advertise-peer-urls";
        Advertise(settings, "listen-client-urls", "advertise-client-urls", find);

        // An explicit cluster that lists this member on the loopback address would no longer match.
        string name = settings.Text("name");
        bool isDefaultCluster = settings.IsDefault("initial-cluster");
        bool isListedAsLocal = !isDefaultCluster && InitialCluster.ReadMembers(settings.Text("initial-cluster"), [])
            .Any(member => member.Name == name && member.PeerUrls is [{ Host: "localhost" or "127.0.0.1" }]);
        bool isMoved = !isListedAsLocal && Advertise(settings, "listen-peer-urls", PeerUrls, find);
        if (isDefaultCluster && settings.IsDefault("discovery-srv") && (isMoved || !settings.IsDefault("name")))
            settings.Set("initial-cluster", string.Join(',', settings.Urls(PeerUrls).Select(url => $"{name}={url}")));
    }

    private static bool Advertise(Settings settings, string listen, string advertise, Func<string?> find)
    {
        if (!settings.IsDefault(advertise) || settings.Urls(listen) is not [{ Host: "0.0.0.0" } url, ..])
            return false;
        if (find() is not { } host)
            return false;
        settings.Set(advertise, new NodeUrl("http", host, url.Port).ToString());
        settings.Notices.Add(new(LogLevel.Information, "detected default host for advertise", "host", host));
        return true;
    }
}
