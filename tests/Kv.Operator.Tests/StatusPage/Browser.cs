using Kv.Testing;
using PuppeteerSharp;

namespace Kv.Operator.Tests.StatusPage;

/// <summary>The system's Chromium, run headless. No browser is downloaded.</summary>
public sealed class Browser : IAsyncLifetime
{
    private const int DeadlineMilliseconds = 120_000;

    private readonly TempDirectory _folder = new();
    private IBrowser? _browser;

    public async ValueTask InitializeAsync()
    {
        var options = new LaunchOptions
        {
            ExecutablePath = FindChromium(),
            UserDataDir = _folder["profile"],
            Args = ["--no-sandbox", "--disable-gpu", "--disable-component-update", "--font-render-hinting=none"],
            Timeout = DeadlineMilliseconds,
            ProtocolTimeout = DeadlineMilliseconds,
        };
        options.Env["HOME"] = _folder.Path;
        _browser = await Puppeteer.LaunchAsync(options);
    }

    public async ValueTask DisposeAsync()
    {
        if (_browser is not null)
            await _browser.DisposeAsync();
        _folder.Dispose();
    }

    /// <summary>Opens a tab with the given size and colour scheme.</summary>
    public async Task<BrowserTab> OpenAsync(int width, int height, bool isDark)
    {
        IPage page = await _browser!.NewPageAsync();
        page.DefaultTimeout = DeadlineMilliseconds;
        await page.EmulateMediaFeaturesAsync(
            [new() { MediaFeature = MediaFeature.PrefersColorScheme, Value = isDark ? "dark" : "light" }]);
        var tab = new BrowserTab(page);
        await tab.ResizeAsync(width, height);
        return tab;
    }

    private static string FindChromium() =>
        (Environment.GetEnvironmentVariable("PATH") ?? "").Split(Path.PathSeparator)
            .Select(folder => Path.Combine(folder, "chromium"))
            .FirstOrDefault(File.Exists)
        ?? throw new FileNotFoundException("chromium is not on the PATH. Install the package chromium.");
}
