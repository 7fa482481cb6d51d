namespace Kv.Peers.Outbound;

/// <summary>Picks one of a peer's URLs and keeps using it until it fails.</summary>
internal sealed class UrlPicker
{
    private readonly Lock _lock = new();
    private Uri[] _urls;
    private int _picked;

    public UrlPicker(IEnumerable<string> urls) => _urls = Parse(urls);

    public Uri[] All
    {
        get
        {
            lock (_lock)
                return _urls;
        }
    }

    /// <summary>Returns null if the peer has no usable URL.</summary>
    public Uri? Pick()
    {
        lock (_lock)
            return _urls.Length == 0 ? null : _urls[_picked];
    }

    /// <summary>Moves on from a failed URL, unless another caller has already done so.</summary>
    public void Avoid(Uri failed)
    {
        lock (_lock)
        {
            if (_urls.Length > 0 && ReferenceEquals(_urls[_picked], failed))
                _picked = (_picked + 1) % _urls.Length;
        }
    }

    public void Update(IEnumerable<string> urls)
    {
        Uri[] parsed = Parse(urls);
        lock (_lock)
        {
            _urls = parsed;
            _picked = 0;
        }
    }

    public static Uri[] Parse(IEnumerable<string> urls) =>
        [.. urls.Select(text => PeerUrl.TryParse(text, out Uri? url) ? url : null).OfType<Uri>()];
}
