using Kv.Primitives;
using Kv.Raft;
using Kv.Store;

namespace Kv.Peers.Outbound;

/// <summary>Finds out whether a process is the member that it claims to be, for <c>ProcessGate</c>. It tries these
/// sources in order, until one answers:
/// <list type="number">
/// <item>the member's peer URLs;</item>
/// <item>the URLs that the other members list for it, because this member may have missed an update;</item>
/// <item>the other members, which may reach it although this member cannot.</item>
/// </list>
/// URLs that the process itself sends prove nothing, and are never queried.</summary>
internal sealed class ProcessLookup(PeerScope claimed, string process, bool isListed, IEnumerable<PeerScope> peers)
{
    private string _failure = "this member does not know its peer URL";

    /// <summary>Returns null if the process is admitted, otherwise the cause.</summary>
    /// <param name="pod">The process's <see cref="PodName"/>. If the member's URL names that pod, the kubelet has in
    /// effect confirmed the process, which can then be admitted without a request.</param>
    /// <param name="isEtcd">Whether the process is etcd. A working etcd may never answer at its URL: etcd 3.5 serves
    /// unixs URLs without TLS, and then communicates only over the connections that it opens itself.</param>
    public async Task<string?> RunAsync(string pod, bool isEtcd)
    {
        Uri[] urls = claimed.Urls.All;
        if (urls.Any(url => PodName.IsHostOf(pod, url))
            && claimed.Guard.TryInfer(process, [new(process, ListsMember: true, IsAnonymous: false)], isListed))
        {
            return null;
        }

        if (await AskClaimedAsync(urls) is { } direct)
            return Confirm(direct);

        List<ProcessWitness> witnesses =
            isEtcd ? [new(Confirmed: null, ListsMember: true, IsAnonymous: true)] : [];
        HashSet<Uri> asked = [.. urls];
        await foreach (Task<Answer> next in Task.WhenEach(
            peers.Where(peer => peer.Id != claimed.Id).Select(peer => AskAnyAsync(peer.Id, peer.Urls.All))))
        {
            if ((await next).Identity is not { } witness)
                continue;
            ClusterMember? listed = witness.Members.FirstOrDefault(each => each.Id == claimed.Id.Value);
            if (await AskClaimedAsync([.. UrlPicker.Parse(listed?.PeerUrls ?? []).Where(asked.Add)]) is { } moved)
                return Confirm(moved);
            string? confirmed = witness.Confirmed.GetValueOrDefault(claimed.Id);
            witnesses.Add(new ProcessWitness(confirmed, listed is not null, IsAnonymous: witness.Member is null));
            if (confirmed == process && process != ProcessClaims.Anonymous)
                break; // do not wait for members that are down
        }

        return claimed.Guard.TryInfer(process, witnesses, isListed)
            ? null
            : $"no member can confirm this process at the member's peer URL: {_failure}";
    }

    private string? Confirm(PeerIdentity identity)
    {
        if (!claimed.Guard.TryConfirm(identity.Process))
            return ProcessGuard.OtherIsLive;
        return identity.Process == process ? null : "another process answers at the member's peer URL";
    }

    private async Task<PeerIdentity?> AskClaimedAsync(Uri[] urls)
    {
        if (urls.Length == 0)
            return null;
        Answer answer = await AskAnyAsync(claimed.Id, urls);
        _failure = answer.Failure;
        return answer.Identity;
    }

    private async Task<Answer> AskAnyAsync(NodeId member, Uri[] urls)
    {
        Answer answer = new(null, "it has no peer URL");
        await foreach (Task<Answer> next in Task.WhenEach(urls.Select(url => AskAsync(member, url))))
        {
            answer = await next;
            if (answer.Identity is not null)
                break;
        }

        return answer;
    }

    private async Task<Answer> AskAsync(NodeId member, Uri url)
    {
        TransportScope transport = claimed.Transport;
        TimeSpan limit = (transport.Options.DialTimeout * 1.5) + PeerHttp.HandshakeTimeoutOf(url);
        using var timeout = new CancellationTokenSource(limit, transport.Options.Time);
        try
        {
            PeerIdentity identity =
                await transport.Lookups.GetIdentityAsync(url, transport.Http.Process, timeout.Token);
            return identity.ClusterId == transport.Member.ClusterId && (identity.Member ?? member) == member
                && !PodName.Contradicts(identity.Pod, url)
                ? new Answer(identity, "")
                : new Answer(null, $"{PeerUrl.ToText(url)} belongs to another member");
        }
        catch (OperationCanceledException)
        {
            return new Answer(null, $"{PeerUrl.ToText(url)} does not respond");
        }
        catch (Exception fault) when (fault is HttpRequestException or ObjectDisposedException)
        {
            return new Answer(null, PeerHttp.Describe(fault, url));
        }
    }

    private readonly record struct Answer(PeerIdentity? Identity, string Failure);
}
