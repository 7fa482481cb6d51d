using System.Collections.Concurrent;
using System.Text.Json;
using System.Text.Json.Nodes;
using PuppeteerSharp;

namespace Kv.Operator.Tests.StatusPage;

/// <summary>A browser tab that records its requests and console errors.</summary>
public sealed class BrowserTab : IAsyncDisposable
{
    private readonly IPage _page;
    private readonly ConcurrentQueue<string> _complaints = new();
    private readonly ConcurrentQueue<string> _requests = new();

    internal BrowserTab(IPage page)
    {
        _page = page;
        page.Request += (_, sent) => _requests.Enqueue(sent.Request.Url);
        page.Console += (_, logged) => _complaints.Enqueue(logged.Message.Text);
        page.PageError += (_, error) => _complaints.Enqueue(error.Message);
    }

    /// <summary>Console messages, such as script errors and Content-Security-Policy violations.</summary>
    public IReadOnlyCollection<string> Complaints => _complaints;

    /// <summary>All requests that the tab has made.</summary>
    public IReadOnlyCollection<string> Requests => _requests;

    public ValueTask DisposeAsync() => _page.DisposeAsync();

    public Task ForbidScriptsAsync() => _page.SetJavaScriptEnabledAsync(false);

    /// <summary>Navigates to a URL and waits for the page to load.</summary>
    public Task GoAsync(Uri address) => _page.GoToAsync(address.ToString());

    /// <summary>The value of an expression, which may be a promise.</summary>
    public async Task<JsonNode?> EvaluateAsync(string expression) =>
        JsonSerializer.SerializeToNode(await _page.EvaluateExpressionAsync<object?>(expression));

    /// <summary>Waits until an expression is true. A timeout reports the text of the page.</summary>
    public Task UntilAsync(string expression) => EvaluateAsync(
        $$"""
        new Promise((resolve, reject) => {
          const look = () => { if ({{expression}}) { observer.disconnect(); resolve(true); } };
          const observer = new MutationObserver(look);
          observer.observe(document, { subtree: true, childList: true, characterData: true, attributes: true });
          setTimeout(() => reject(new Error(document.body.innerText)), 100000);
          look();
        })
        """);

    /// <summary>Brings the tab to the front, which hides the others.</summary>
    public Task ShowAsync() => _page.BringToFrontAsync();

    public Task PressAsync(string key) => _page.Keyboard.PressAsync(key);

    /// <summary>Takes a PNG screenshot of the viewport or the whole page.</summary>
    public Task<byte[]> PictureAsync(bool isWhole) =>
        _page.ScreenshotDataAsync(new ScreenshotOptions { FullPage = isWhole, CaptureBeyondViewport = isWhole });

    public Task ResizeAsync(int width, int height) =>
        _page.SetViewportAsync(new ViewPortOptions { Width = width, Height = height });
}
