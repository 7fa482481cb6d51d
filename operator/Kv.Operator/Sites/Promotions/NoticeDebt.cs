using System.Globalization;
using k8s.Models;
using Kv.Kubernetes;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Clusters.Observing.Readers;

namespace Kv.Operator.Sites.Promotions;

/// <summary>Notes on the claims of a promoted cluster that its source has yet to be marked as replaced. The status says
/// so too, but the claims outlast a lost status and a deleted KvCluster.</summary>
internal sealed class NoticeDebt(IKubernetesClient client, ClusterLayout layout)
{
    /// <summary>Turns a claim's note into the part of status.standby that the mark needs.</summary>
    public static KvStandbyStatus? Parse(string? note) => note?.Split('/') is [var source, var text]
        ? new KvStandbyStatus
        {
            SourceId = source,
            Revision = long.TryParse(text, CultureInfo.InvariantCulture, out long revision) ? revision : null,
        }
        : null;

    /// <summary>Writes the note on each claim that is in use, and on the standby's own.</summary>
    /// <param name="promoted">The source and the revision of the promotion; null to remove the note.</param>
    public async Task KeepAsync(KvStandbyStatus? promoted, CancellationToken token)
    {
        string? note = promoted is null
            ? null
            : string.Create(CultureInfo.InvariantCulture, $"{promoted.SourceId}/{promoted.Revision}");
        foreach (V1PersistentVolumeClaim claim in
            await new LiveObjects(client).VolumesOfAsync(layout.Namespace, layout.Name, token))
        {
            bool isOfPromoted = layout.IsMemberClaim(claim.Name()) &&
                ObservedStateReader.Read(claim, layout) is { IsOurs: true } and ({ IsRetained: false } or
                { IsStandby: true });

            // A policy that protects the claims must hold up neither the promotion nor the mark.
            if (note is null || isOfPromoted)
                await client.TryAnnotateAsync(claim, Names.Replaces, note, token);
        }
    }
}
