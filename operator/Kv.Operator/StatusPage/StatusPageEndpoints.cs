using System.Net;
using Microsoft.AspNetCore.Http;

namespace Kv.Operator.StatusPage;

/// <summary>The read-only status page: <c>/</c> serves the HTML and <c>/events</c> streams updates. It uses only the
/// informer caches and never queries the API server or a member. The page has no login of its own, so it answers only
/// through a port forward, for which Kubernetes checks the caller's rights.</summary>
public sealed class StatusPageEndpoints
{
    private readonly PageCache _feed;
    private readonly PageStreams _streams;

    /// <param name="read">Reads the page's data from the informer caches. It is called at most once a second.</param>
    /// <param name="time">The clock for delays.</param>
    /// <param name="cancellationToken">Ends the event streams.</param>
    public StatusPageEndpoints(Func<PageData> read, TimeProvider time, CancellationToken cancellationToken)
        : this(new PageCache(read, time), time, cancellationToken)
    {
    }

    internal StatusPageEndpoints(PageCache feed, PageStreams streams) => (_feed, _streams) = (feed, streams);

    private StatusPageEndpoints(PageCache feed, TimeProvider time, CancellationToken cancellationToken)
        : this(feed, new PageStreams(feed, time, cancellationToken))
    {
    }

    /// <summary>Signals that the data on the status page may have changed.</summary>
    public void OnChange() => _feed.OnChange();

    /// <summary>Answers a request for <c>/</c> with the HTML of the status page.</summary>
    public async Task ShowAsync(HttpContext context)
    {
        if (!PrepareResponse(context))
            return;
        context.Response.ContentType = "text/html; charset=utf-8";
        if (HttpMethods.IsGet(context.Request.Method))
            await context.Response.WriteAsync(_feed.Read().View.Write().ToString(), context.RequestAborted);
    }

    /// <summary>Answers a request for <c>/events</c> with a stream of updates to the status page.</summary>
    public async Task StreamEventsAsync(HttpContext context)
    {
        bool isAllowed = PrepareResponse(context);
        if (isAllowed && HttpMethods.IsGet(context.Request.Method))
            await _streams.ServeAsync(context);
    }

    /// <summary>Sets the security headers of the response, and checks the request. Returns true for GET and HEAD
    /// through a port forward. Otherwise sets the status 403 or 405, and returns false.</summary>
    private static bool PrepareResponse(HttpContext context)
    {
        IHeaderDictionary headers = context.Response.Headers;
        headers.CacheControl = "no-store";
        headers.ContentSecurityPolicy = PageAssets.Policy;
        headers.XContentTypeOptions = "nosniff";
        headers.XFrameOptions = "DENY";
        headers["Referrer-Policy"] = "no-referrer";
        headers["Cross-Origin-Resource-Policy"] = "same-origin";
        if (!IsForwarded(context.Connection))
        {
            context.Response.StatusCode = StatusCodes.Status403Forbidden;
            return false;
        }

        if (HttpMethods.IsGet(context.Request.Method) || HttpMethods.IsHead(context.Request.Method))
            return true;
        context.Response.StatusCode = StatusCodes.Status405MethodNotAllowed;
        headers.Allow = "GET, HEAD";
        return false;
    }

    // A port forward connects to localhost from inside the pod. Both ends are checked, because a service mesh passes on
    // other pods' connections from a loopback address, but to the pod's own address.
    private static bool IsForwarded(ConnectionInfo connection) =>
        connection is { LocalIpAddress: { } local, RemoteIpAddress: { } remote } &&
        IsLoopback(local) && IsLoopback(remote);

    private static bool IsLoopback(IPAddress address) =>
        IPAddress.IsLoopback(address.IsIPv4MappedToIPv6 ? address.MapToIPv4() : address);
}
