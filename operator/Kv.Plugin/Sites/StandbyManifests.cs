using System.Text.Json.Nodes;
using Kv.Plugin.Fields;
using Kv.Plugin.Kube;
using Kv.Plugin.Screens;

namespace Kv.Plugin.Sites;

/// <summary>Prints the plan for a standby as manifests that the user can commit to Git. Secrets are only named, and
/// never printed.</summary>
internal sealed class StandbyManifests(YamlOutput output, StandbyPlan plan)
{
    /// <summary>Prints the plan's summary, its warnings and its manifests.</summary>
    /// <param name="command">The user's command, without --print.</param>
    public void Print(string command)
    {
        foreach (string line in plan.Summary)
            output.Comment(line);
        foreach (string warning in plan.Warnings)
            output.Comment($"Warning: {warning}");
        PrintSecrets(command);
        output.Comment();
        if (plan.NeedsPatch)
        {
            output.Comment("The KvCluster below changes only in these fields. Remove those that are null.");
            output.Fragment(plan.Patch);
        }

        if (plan.Spec.IsTrue(SpecField.Hibernated))
        {
            output.Comment("Once its phase is Standby, remove spec.hibernated from Git. If the field stays, run:");
            output.Verbatim(plan.Target.WakeCommand);
        }

        output.Comment(
            "With the chart kv-cluster, the KvCluster's spec is the value spec, and the other objects go into " +
            "extraObjects.");
        output.Manifest(plan.Manifest);
        foreach (JsonObject manifest in plan.Copies.Where(IsPrinted).Select(each => each.Manifest).OfType<JsonObject>())
            output.Manifest(manifest);
    }

    // Only objects that the standby's site lacks are printed, because a KvUser that exists there may already be in Git
    // under another name.
    private static bool IsPrinted(ObjectCopy copy) => !copy.IsSecret && copy.State == CopyState.ToCreate;

    private void PrintSecrets(string command)
    {
        ObjectCopy[] listed = [.. plan.Copies.Where(each => !IsPrinted(each))];
        if (listed.Length == 0)
            return;
        output.Comment();
        output.Comment("The standby also needs these objects, which are not printed:");
        foreach (ObjectCopy copy in listed)
            output.Verbatim($"{copy.Title}: {copy.Purpose} ({NoteOn(copy.State)})");
        if (listed.All(each => each.State is CopyState.Exists or CopyState.Differs))
            return;
        output.Comment("Copy the Secrets first, or the operator generates another CA and other passwords:");
        output.Verbatim($"{command} --secrets-only");
    }

    private static string NoteOn(CopyState state) => state switch
    {
        CopyState.ToCreate => "to be copied",
        CopyState.Exists => "exists",
        CopyState.Differs => "exists, but differs from the source's",
        CopyState.ToReplace => "to be replaced with the source's",
        _ => "not found at either site, or you may not read it",
    };
}
