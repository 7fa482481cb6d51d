using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;

namespace Kv.Grpc;

/// <summary>Redirects a path with empty or dot segments, as Go's router does. Serving it directly would bypass a proxy
/// that filters by path.</summary>
internal static class CleanPath
{
    public static bool TryRedirect(IHttpRequestFeature request, IHttpResponseFeature response)
    {
        // A browser does not follow the redirect of a CORS preflight.
        string clean = Of(request.Path);
        if (clean == request.Path || HttpMethods.IsOptions(request.Method))
            return false;
        response.StatusCode = StatusCodes.Status301MovedPermanently;
        response.Headers.Location = new PathString(clean).ToUriComponent()
            + string.Concat(request.QueryString.Select(letter =>
                letter is > ' ' and <= '~' ? letter.ToString() : Uri.EscapeDataString([letter])));
        return true;
    }

    private static string Of(string path)
    {
        if (!path.Contains("//", StringComparison.Ordinal) && !path.Contains("/.", StringComparison.Ordinal))
            return path;
        var segments = new Stack<string>();
        foreach (string segment in path.Split('/'))
        {
            if (segment == "..")
                segments.TryPop(out _);
            else if (segment is not ("" or "."))
                segments.Push(segment);
        }

        return $"/{string.Join('/', segments.Reverse())}{(segments.Count > 0 && path[^1] == '/' ? "/" : "")}";
    }
}
