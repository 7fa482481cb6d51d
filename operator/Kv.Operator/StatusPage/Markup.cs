using System.Globalization;
using System.Net;
using System.Runtime.CompilerServices;
using System.Text;
using Kv.Operator.Problems;

namespace Kv.Operator.StatusPage;

/// <summary>An HTML fragment, built from an interpolated string. Literal parts are kept, and interpolated values are
/// escaped unless they are Markup. There is no conversion from string, so data from Kubernetes objects cannot inject
/// HTML.</summary>
public sealed class Markup
{
    private readonly string _text;

    private Markup(string text) => _text = text;

    public static Markup Empty { get; } = new("");

    public static Markup Of(Builder builder) => new(builder.Written);

    public static Markup Join(IEnumerable<Markup> parts) => new(string.Concat(parts));

    public override string ToString() => _text;

    /// <summary>Joins three strings into markup without escaping them. Use this method only for the program's own
    /// embedded resources, and never for text from Kubernetes objects.</summary>
    internal static Markup OfConstant(string before, string constant, string after) => new(before + constant + after);

    /// <summary>The interpolated string handler that builds markup. The handler HTML-escapes each interpolated string,
    /// after removing the logins from its URLs.</summary>
    [InterpolatedStringHandler]
    public readonly struct Builder(int literalLength, int holes)
    {
        /// <summary>Values from Kubernetes objects can be very long, so they are truncated to this length.</summary>
        public const int TextMax = 2000;

        private readonly StringBuilder _text = new(literalLength + (holes * 16));

        internal string Written => _text.ToString();

        public void AppendLiteral(string markup) => _text.Append(markup);

        public void AppendFormatted(Markup markup) => _text.Append(markup._text);

        public void AppendFormatted(IEnumerable<Markup> parts) => _text.AppendJoin("", parts);

        public void AppendFormatted(long number) => _text.Append(CultureInfo.InvariantCulture, $"{number}");

        /// <summary>Appends an interpolated text to the HTML, after removing the logins from its URLs, shortening it,
        /// and escaping it.</summary>
        public void AppendFormatted(string? text)
        {
            if (text is null)
                return;
            text = UrlLogins.RemoveFrom(text);
            string shown = text.Length > TextMax ? $"{text.AsSpan(0, TextMax)}…" : text;
            _text.AppendJoin('\n', shown.Split('\n').Select(line => WebUtility.HtmlEncode(PrintableText.Of(line))));
        }
    }
}
