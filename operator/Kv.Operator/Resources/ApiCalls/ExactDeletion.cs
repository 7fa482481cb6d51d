using k8s.Models;

namespace Kv.Operator.Resources.ApiCalls;

internal static class ExactDeletion
{
    /// <summary>Returns the options with which the API server deletes an object only if the object still has this UID
    /// and this resource version.</summary>
    public static V1DeleteOptions Of(string uid, string version) => new()
    {
        Preconditions = new V1Preconditions { Uid = uid, ResourceVersion = version },
    };
}
