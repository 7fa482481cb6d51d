using System.Diagnostics.CodeAnalysis;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using k8s.Authentication;
using Settings = k8s.KubernetesClientConfiguration;

namespace Kv.Kubernetes.Configuration;

/// <summary>Holds the client's credentials, and reads them again when they are old or the server rejects them.
/// KubernetesClient by itself never renews a certificate, and keeps using a rejected token. Concurrent requests share
/// one read.</summary>
/// <param name="read">Gets the previous credentials, and returns the next ones together with how long to use
/// them.</param>
[SuppressMessage("Design", "CA1001", Justification = "A semaphore without a wait handle needs no disposal.")]
internal sealed class RenewedCredential(
    Func<Settings?, CancellationToken, Task<(Settings Settings, TimeSpan Life)>> read, TimeProvider time)
{
    private static readonly TimeSpan RereadEvery = TimeSpan.FromMinutes(1);

    private readonly SemaphoreSlim _reading = new(1);
    private volatile Known? _known;

    public static RenewedCredential Anonymous { get; } =
        new((_, _) => Task.FromResult((new Settings(), TimeSpan.MaxValue)), TimeProvider.System);

    /// <summary>Creates credentials that are read from files which another process renews. While the files are missing
    /// or half written, the previous credentials stay in use.</summary>
    public static RenewedCredential OfFiles(Func<CancellationToken, Task<Settings>> read, TimeProvider time) => new(
        async (last, cancellationToken) =>
        {
            try
            {
                return (Checked(await read(cancellationToken)), RereadEvery);
            }
            catch (KubeConfigException) when (last is not null)
            {
                return (last, TimeSpan.Zero);
            }
        },
        time);

    public static async Task<string> ReadTokenAsync(string path, CancellationToken cancellationToken)
    {
        try
        {
            var header = await new TokenFileAuth(path).GetAuthenticationHeaderAsync(cancellationToken);
            return header.Parameter is { Length: > 0 } token
                ? token
                : throw new KubeConfigException($"The token file {path} is empty.");
        }
        catch (Exception exception) when (
            exception is AggregateException or IOException or UnauthorizedAccessException or FormatException)
        {
            cancellationToken.ThrowIfCancellationRequested();
            throw new KubeConfigException(
                $"The token file {path} cannot be read: {exception.GetBaseException().Message}", exception);
        }
    }

    /// <exception cref="KubeConfigException">The certificate is not PEM, or the key does not match it.</exception>
    public static Settings Checked(Settings settings)
    {
        foreach (var certificate in ChainOf(settings))
            certificate.Dispose();
        return settings;
    }

    /// <summary>Returns the client's certificate with its key, followed by its issuers; empty without a certificate.
    /// </summary>
    public static X509Certificate2[] ChainOf(Settings settings)
    {
        if (settings.ClientCertificateData is null)
            return [];
        try
        {
            string pem = Encoding.ASCII.GetString(Convert.FromBase64String(settings.ClientCertificateData));
            string key = Encoding.ASCII.GetString(Convert.FromBase64String(settings.ClientCertificateKeyData));
            var all = new X509Certificate2Collection();
            all.ImportFromPem(pem);
            return [X509Certificate2.CreateFromPem(pem, key), .. all.Skip(1)];
        }
        catch (Exception exception) when (exception is CryptographicException or ArgumentException or FormatException)
        {
            throw new KubeConfigException($"The client certificate cannot be used: {exception.Message}", exception);
        }
    }

    /// <exception cref="KubeConfigException">The credentials cannot be obtained.</exception>
    public async ValueTask<Settings> GetAsync(CancellationToken cancellationToken)
    {
        if (Fresh() is { } known)
            return known;

        await _reading.WaitAsync(cancellationToken);
        try
        {
            if (Fresh() is { } renewed)
                return renewed;
            (Settings next, TimeSpan life) = await read(_known?.Settings, cancellationToken);
            _known = new Known(next, time.GetTimestamp(), life);
            return next;
        }
        finally
        {
            _reading.Release();
        }
    }

    /// <summary>Reports that the server has answered 401 to these credentials, so that they are read again. The call
    /// has no effect if they have already been replaced.</summary>
    public void Reject(Settings settings)
    {
        if (_known is { } known && known.Settings == settings)
            Interlocked.CompareExchange(ref _known, known with { Life = TimeSpan.Zero }, known);
    }

    private Settings? Fresh() =>
        _known is { } known && time.GetElapsedTime(known.ReadAt) < known.Life ? known.Settings : null;

    private sealed record Known(Settings Settings, long ReadAt, TimeSpan Life);
}
