namespace Kv.Sandbox.Kubelet;

/// <summary>A local program that stands in for a container image.</summary>
/// <param name="Program">The executable's path; empty for an image with only a shell and its tools.</param>
internal sealed record LocalImage(string Reference, string Program)
{
    /// <summary>The variables that it sets, as ENV does in a Dockerfile.</summary>
    public IReadOnlyDictionary<string, string> Variables { get; init; } = new Dictionary<string, string>();

    /// <summary>Combines the container's command and arguments with the image's entrypoint.</summary>
    public IReadOnlyList<string> CommandOf(IReadOnlyList<string> command, IReadOnlyList<string> arguments)
    {
        if (command.Count == 0)
            return Program.Length == 0 ? ["/bin/sh", .. arguments] : [Program, .. arguments];

        // Replace the program's path inside the image with its local path.
        bool isProgram = Program.Length > 0 && Path.GetFileName(command[0]) == Path.GetFileName(Program);
        return [isProgram ? Program : command[0], .. command.Skip(1), .. arguments];
    }
}

/// <summary>The available images. Nothing is downloaded; an unknown reference fails like an image that is missing from
/// a registry.</summary>
internal sealed class ImageTable
{
    private readonly Dictionary<string, LocalImage> _images = [with(StringComparer.Ordinal)];

    /// <summary>Adds an image. A reference without a tag matches every tag.</summary>
    public ImageTable Add(string reference, string program) => Add(new LocalImage(reference, program));

    public ImageTable Add(LocalImage image)
    {
        _images[image.Reference] = image;
        return this;
    }

    public LocalImage? Find(string reference)
    {
        if (_images.TryGetValue(reference, out LocalImage? image))
            return image;
        int colon = reference.LastIndexOf(':');
        bool hasTag = colon > reference.LastIndexOf('/');
        return hasTag && _images.TryGetValue(reference[..colon], out image)
            ? image with { Reference = reference }
            : null;
    }
}
