using System.Text.Json.Nodes;
using Kv.Sandbox.ApiServer.Patches;
using Microsoft.AspNetCore.Http;

namespace Kv.Operator.Tests.Kubernetes;

/// <summary>A fake Lease endpoint. Every write must carry the current resource version.</summary>
internal sealed class LeaseServer
{
    private readonly Lock _lock = new();
    private JsonNode? _lease;
    private int _version;

    /// <summary>Whether the server leaves requests unanswered.</summary>
    public volatile bool IsDown;

    /// <summary>Responses to writes are held until this task completes.</summary>
    public Task MayAnswer { get; set; } = Task.CompletedTask;

    public JsonNode? Spec
    {
        get
        {
            lock (_lock)
                return _lease?["spec"]?.DeepClone();
        }
    }

    public int Writes
    {
        get
        {
            lock (_lock)
                return _version;
        }
    }

    /// <summary>Simulates another candidate taking the Lease.</summary>
    public void Seize(string holder)
    {
        lock (_lock)
        {
            _lease!["spec"]!["holderIdentity"] = holder;
            _lease["metadata"]!["resourceVersion"] = $"{++_version}";
        }
    }

    public void Delete()
    {
        lock (_lock)
            _lease = null;
    }

    public void Attach(FakeApiServer server, string name = "kv")
    {
        const string Path = "/apis/coordination.k8s.io/v1/namespaces/n/leases";
        server.On($"GET {Path}/{name}", context => AnswerAsync(context, (_, lease) => lease));
        server.On($"POST {Path}", context => AnswerAsync(context, (body, lease) => lease is null ? body : null));
        server.On($"PATCH {Path}/{name}", context => AnswerAsync(context, (body, lease) =>
            (string?)body!["metadata"]?["resourceVersion"] == (string?)lease?["metadata"]?["resourceVersion"]
                ? JsonMerge.Apply(lease!.DeepClone().AsObject(), body.AsObject())
                : null));
    }

    private Task AnswerAsync(HttpContext context, Func<JsonNode?, JsonNode?, JsonNode?> next)
    {
        if (IsDown)
            return Answers.Silence()(context);
        var request = (RecordedRequest)context.Items["request"]!;
        lock (_lock)
        {
            bool isRead = request.Body.Length == 0;
            if (isRead && _lease is null)
                return Answers.Status(404, "NotFound", "leases \\\"kv\\\" not found")(context);
            var result = next(isRead ? null : request.Json, _lease);
            if (result is null)
            {
                string reason = context.Request.Method == "PATCH" ? "Conflict" : "AlreadyExists";
                return Answers.Status(409, reason, "not so")(context);
            }

            if (!isRead)
            {
                _lease = result.DeepClone();
                _lease["metadata"]!["resourceVersion"] = $"{++_version}";
            }

            string answer = _lease!.ToJsonString();
            return AnswerInTimeAsync(context, answer, isRead ? Task.CompletedTask : MayAnswer);
        }
    }

    private static async Task AnswerInTimeAsync(HttpContext context, string answer, Task mayAnswer)
    {
        await mayAnswer;
        await Answers.Json(answer)(context);
    }
}
