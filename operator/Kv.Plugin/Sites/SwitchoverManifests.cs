using System.Text.Json.Nodes;
using Kv.Operator.Api;
using Kv.Plugin.Clusters;
using Kv.Plugin.Fields;
using Kv.Plugin.Kube;
using Kv.Plugin.Screens;
using static Kv.Plugin.Sites.Switchovers;

namespace Kv.Plugin.Sites;

/// <summary>Prints the next step of a switchover as manifests that the user can commit to Git. This class changes
/// nothing, and finds the step from the present state of the two sites.</summary>
internal sealed class SwitchoverManifests(ClusterChange source, ClusterChange standby)
{
    private const string Again = "Then run this command again.";

    private readonly YamlOutput _output = new(source.Screen);

    public async Task<int> PrintAsync(bool callsOff)
    {
        ClusterView from = await source.ReadUnpausedAsync();
        ClusterView to = callsOff ? await standby.ReadAsync() : await standby.ReadUnpausedAsync();
        JsonNode[] all = await ListAsync(standby);
        JsonNode? restore = from.IsSealed
            ? await OfSealAsync(from, standby, all)
            : Array.Find(all, each => !RestorePhases.HasEnded(each));
        if (restore is null && callsOff)
        {
            throw new PluginException(
                $"there is nothing to call off, because no switchover is under way, and {source.Title} is not sealed");
        }

        if (restore is null)
            await PrintRequestAsync(from, to, all);
        else if (restore.Text(RestoreField.UnsealKey) is { Length: > 0 } key)
            await PrintUnsealAsync(from, key);
        else if (restore.Text(RestoreField.Phase) == nameof(RestorePhase.Done))
            PrintEnd(from, to);
        else if (RestorePhases.HasEnded(restore))
            throw new PluginException(DescribeFailure(restore, source, standby));
        else if (restore.Text(RestoreField.Phase) == nameof(RestorePhase.Switching))
            PrintWait(restore, callsOff ? "It is too late to call the switchover off. " : "");
        else if (callsOff)
            PrintCallOff(to, restore);
        else if (IsDecided(restore) || restore.IsTrue(RestoreField.CallOff) || (from.IsSealed && IsConfirmed(restore)))
            PrintWait(restore, "");
        else
            PrintPlan(from, to, restore);
        return 0;
    }

    private async Task PrintRequestAsync(ClusterView from, ClusterView to, JsonNode[] earlier)
    {
        RequirePair(from, to);
        if (await FindPasswordWarningAsync(source, standby.Kubectl, to) is { } warning)
            _output.Comment(warning);
        if (earlier is [var last, ..] && last.Text(RestoreField.Phase) != nameof(RestorePhase.Done))
            _output.Comment($"The KvRestore {last.Name()} has ended, so remove it. {last.Text(RestoreField.Message)}");

        // A KvRestore runs only once, so each attempt needs its own name.
        string name = Enumerable.Range(1, earlier.Length + 1).Select(number => $"{to.Name}-switchover-{number}")
            .First(each => earlier.All(restore => restore.Name() != each));
        _output.Comment($"Step 1 of 3. Apply this at the standby, {to.Arguments}. It only makes a plan. {Again}");
        var spec = new JsonObject { [RestoreSpecField.Cluster] = to.Name, [RestoreSpecField.From] = Origin() };
        _output.Manifest(ManifestOf(to, name, spec));
    }

    private void PrintPlan(ClusterView from, ClusterView to, JsonNode restore)
    {
        RequirePair(from, to);
        if (from.Status.Text(StatusField.SealStep) == nameof(SealStep.Refused) &&
            from.Status.Text(StatusField.SealId) == SealOf(restore))
        {
            throw new PluginException(
                $"the source has refused the seal. {from.Status.Text(StatusField.SealMessage)} " +
                "Add --call-off to this command");
        }

        _output.Comment("The plan:");
        foreach (string item in PlanList.ItemsOf(restore.Text(RestoreField.PlanSummary)))
            _output.Comment(item);
        _output.Comment();
        if (!IsConfirmed(restore))
        {
            _output.Comment(
                $"Step 2 of 3. To confirm the plan, apply the manifest below at the standby, {to.Arguments}, before " +
                $"{restore.Text(RestoreField.PlanExpiresAt)}.");
        }

        _output.Comment(
            $"Step 3 of 3. Once the standby has the confirmation, add this to the source, {from.Arguments}. With the " +
            "chart kv-cluster, use the value annotations. The source then takes no writes.");
        _output.Fragment(Annotation(Names.Seal, restore.Text(RestoreField.PlanSealRequest)));
        _output.Comment($"{Again} Nothing calls this switchover off for you: to do that, add --call-off.");
        _output.Manifest(With(to, restore, RestoreSpecField.Confirm, restore.Text(RestoreField.PlanId)));
    }

    private void PrintCallOff(ClusterView to, JsonNode restore)
    {
        _output.Comment($"To call the switchover off, apply this at the standby, {to.Arguments}. {Again}");
        _output.Manifest(With(to, restore, RestoreSpecField.CallOff, true));
    }

    private async Task PrintUnsealAsync(ClusterView from, string key)
    {
        await RequireUnpromotedAsync(from.Arguments, standby);
        _output.Comment($"The switchover is called off. To lift the seal, add this to the source, {from.Arguments}:");
        _output.Fragment(Annotation(Names.Unseal, key));
    }

    private void PrintWait(JsonNode restore, string remark) => _output.Comment(
        $"{remark}There is nothing to apply now. Wait for the KvRestore {restore.Name()}, and run this command " +
        $"again. {restore.Text(RestoreField.Message)}");

    private void PrintEnd(ClusterView from, ClusterView to)
    {
        _output.Comment(MoveNotice(to));
        if (!IsStopping(from))
        {
            _output.Comment($"Unless the source stops by itself within a minute, add this to {from.Arguments}:");
            JsonObject fields = Annotation(Names.HibernateWithoutSnapshot, "true");
            fields.SetAt(ClusterField.Hibernated, true);
            _output.Fragment(fields);
        }

        _output.Comment($"Remove the KvRestore and the source's annotation {Names.Seal} from Git.");
        _output.Comment("For the manifests that make the old source a standby, run:");
        _output.Verbatim($"{SiteHints.Command("standby", to, from)} --print");
    }

    private static JsonObject Annotation(string name, string value) =>
        JsonPaths.Nest("metadata.annotations", new JsonObject { [name] = value });

    private static JsonObject With(ClusterView to, JsonNode restore, string field, JsonNode value)
    {
        JsonNode spec = restore["spec"]!.DeepClone();
        spec[field] = value;
        return ManifestOf(to, restore.Name(), spec);
    }

    private static JsonObject ManifestOf(ClusterView to, string name, JsonNode spec)
    {
        JsonObject manifest =
            ObjectCopy.ManifestOf(ResourceKinds.ApiVersion, ResourceKinds.Restore, name, to.Namespace);
        manifest["spec"] = spec;
        return manifest;
    }
}
