namespace Kv.Operator.StatusPage;

/// <summary>Renders an accessible table, with a caption and column and row headers.</summary>
internal static class Tables
{
    /// <param name="id">The ID of the focusable wrapper that scrolls on narrow screens. The script uses it to find the
    /// wrapper after an update.</param>
    /// <param name="caption">The table's caption.</param>
    /// <param name="columns">The column headers.</param>
    /// <param name="rows">One cell per column; the first is the row header.</param>
    public static Markup Of(string id, string caption, IReadOnlyList<string> columns, IEnumerable<Markup[]> rows)
    {
        var heads = Markup.Join(columns.Select(column => Markup.Of($"""<th scope="col">{column}</th>""")));
        return Markup.Of(
            $"""
            <div class="scroll" id="{id}" role="region" tabindex="0" aria-label="{caption}">
            <table><caption>{caption}</caption>
            <thead><tr>{heads}</tr></thead>
            <tbody>
            {rows.Select(cells => Row(columns, cells))}</tbody></table></div>

            """);
    }

    // On a phone, each cell gets its own line, with its label in front.
    private static Markup Row(IReadOnlyList<string> columns, Markup[] cells)
    {
        IEnumerable<Markup> others =
            cells.Zip(columns, (cell, column) => Markup.Of($"""<td data-label="{column}">{cell}</td>""")).Skip(1);
        return Markup.Of($"""<tr><th scope="row">{cells[0]}</th>{others}</tr>""");
    }
}
