using Kv.Operator.Clusters.Model;

namespace Kv.Operator.Clusters.Planning.Context;

/// <summary>Decides whether a member that cannot be asked will respect a seal. Every release refuses changes of keys
/// under a seal. But etcd and the releases before 10.4.0 would still renew leases, change users, and let a person
/// disarm the seal like an alarm. A member that is down is therefore judged by the images with which it can return.
/// </summary>
public static class SealSupport
{
    private static readonly Version FirstRelease = new(10, 4);

    /// <summary>Whether every image with which the member can return respects a seal. Those are the images of its
    /// present pod, of the settings with which it last served, and of the spec.</summary>
    public static bool IsCertainFor(PlanContext context, MemberContext member)
    {
        string?[] templates = [member.Pod?.Template, context.Rollout.WayBackOf(member)?.Hash, context.Desired.Template];
        return templates.OfType<string>().All(template => IsCertainFor(context, template));
    }

    /// <summary>Whether a member that fails must not be given the spec's settings, because the cluster is sealed and
    /// the spec's image may not respect the seal. A sealed cluster without a quorum is exempt, because the new settings
    /// may be the only way to regain the quorum that lifting the seal needs.</summary>
    public static bool WithholdsSpec(PlanContext context) =>
        context is { Desired.Seal: not null, Quorum.Holds: true } && !IsCertainFor(context, context.Desired.Template);

    /// <summary>Whether the image of a pod template respects a seal. The members that run the image and answer show
    /// that. If there is no such member, the release in the image's tag decides.</summary>
    private static bool IsCertainFor(PlanContext context, string template)
    {
        if (ImageOf(context, template) is not { } image)
            return false;

        MemberContext[] witnesses =
        [
            .. context.Members.Where(member =>
                member is { Answer: not null, Pod: { } pod } && ImageOf(context, pod.Template) == image),
        ];
        return witnesses.Length > 0
            ? witnesses.All(member => member.Answer!.Seal is not null)
            : Releases.OfImage(image) is { } release && release >= FirstRelease;
    }

    private static string? ImageOf(PlanContext context, string template) =>
        context.Observed.Templates.FirstOrDefault(each => each.Hash == template)?.Image;
}
