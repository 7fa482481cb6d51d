using Kv.Testing.Certificates;
using static Kv.Testing.Certificates.DraftExtension;

namespace Kv.Interop.Tests.Tls.Hierarchies;

/// <summary>Generates one hierarchy. All names of its CAs contain its number, so that the CAs of many hierarchies can
/// share a bundle without affecting each other.</summary>
internal sealed class HierarchyGenerator(Random random, int number)
{
    private readonly Variations _vary = new(random);

    public Hierarchy Generate()
    {
        // 1. A valid line from a root, through up to three intermediates, to a leaf.
        List<CertificateDraft> line = CreateLine();

        // 2. Further certificates for its CAs, as renewals and rotations leave them.
        List<CertificateDraft> others = [];
        for (int count = _vary.Pick(0, 0, 1, 1, 2, 3); count > 0; count--)
            others.AddRange(IssueAgain(line[random.Next(line.Count - 1)]));

        // 3. Random changes to any of the certificates.
        Issued[] all = [.. Vary([.. line, .. others], leafIndex: line.Count - 1).Select(draft => new Issued(draft))];

        // 4. The files of both sides.
        Issued leaf = all[line.Count - 1];
        Issued[] authorities = [.. all.Where(each => each != leaf)];
        List<Issued> trusted = ChooseTrusted(authorities, leaf);
        return new Hierarchy(number, trusted, ChooseSent(leaf, authorities, trusted), UsesTls12: _vary.Chance(30));
    }

    private List<CertificateDraft> CreateLine()
    {
        List<CertificateDraft> line = [WithKeyIds(CertificateDraft.Root($"root {number}", PickKey()))];
        for (int count = _vary.Pick(0, 0, 1, 1, 1, 2, 3); count > 0; count--)
        {
            // A CA that changes its key can certify the new key under its own name.
            string name = _vary.Chance(10) ? line[^1].Name : $"issuer {number}.{count}";
            line.Add(WithKeyIds(line[^1].Issue(name, PickKey()).AsAuthority()));
        }

        string leafName = _vary.Chance(8) ? line[^1].Name : _vary.Pick("backup", "backup.job", "db.other.test");
        CertificateDraft leaf = WithKeyIds(line[^1].Issue(leafName, PickKey()));
        if (_vary.Chance(90))
            leaf = leaf.With(SubjectNames(_vary.Chance(97) ? Variations.OwnAddress : "IP:10.1.2.3"));
        return [.. line, leaf];
    }

    private CertificateDraft[] IssueAgain(CertificateDraft authority)
    {
        CertificateDraft again = authority with { Serial = random.Next(2, 100) };
        CertificateDraft otherRoot = WithKeyIds(CertificateDraft.Root($"other root {number}", PickKey()));
        CertificateDraft crossSigned = WithKeyIds(again with { IssuerName = otherRoot.Name, Signer = otherRoot.Key });
        CertificateDraft signedBack = WithKeyIds(otherRoot with { IssuerName = again.Name, Signer = again.Key });
        CertificateDraft selfSigned = WithKeyIds(again with { IssuerName = again.Name, Signer = again.Key });
        CertificateDraft withNewKey = WithKeyIds(again with { Key = PickKey() });
        return random.Next(8) switch
        {
            0 => [again],
            1 => [again.With(SubjectKeyId([7]))],
            2 => [again with { End = TimeSpan.FromDays(-1) }],
            3 => [withNewKey],
            4 => [selfSigned],
            5 => [crossSigned, signedBack],
            _ => [crossSigned, otherRoot],
        };
    }

    private List<CertificateDraft> Vary(List<CertificateDraft> drafts, int leafIndex)
    {
        if (_vary.Chance(30))
        {
            drafts[leafIndex] = _vary.Chance(90) ? _vary.AddNames(drafts[leafIndex]) : drafts[leafIndex];
            ChangeOne(drafts, leafIndex, _vary.AddNameConstraints);
            if (_vary.Chance(25))
                ChangeOne(drafts, drafts.Count, _vary.Chance(50) ? _vary.AddNames : _vary.AddNameConstraints);
        }
        else if (_vary.Chance(20))
        {
            drafts = drafts.ConvertAll(_vary.AddPolicies);
        }

        for (int count = _vary.Pick(0, 0, 1, 1, 2, 3); count > 0; count--)
            ChangeOne(drafts, drafts.Count, _vary.Change);
        return drafts;
    }

    private void ChangeOne(
        List<CertificateDraft> drafts, int amongFirst, Func<CertificateDraft, CertificateDraft> change)
    {
        int index = random.Next(amongFirst);
        drafts[index] = change(drafts[index]);
    }

    private List<Issued> ChooseTrusted(Issued[] authorities, Issued leaf)
    {
        List<Issued> trusted = [_vary.Chance(55) ? authorities[0] : _vary.Pick(authorities)];
        trusted.AddRange(authorities.Where(_ => _vary.Chance(15)));

        if (_vary.Chance(3))
            trusted = [leaf];
        return Shuffle(trusted);
    }

    private List<Issued> ChooseSent(Issued leaf, Issued[] authorities, List<Issued> trusted)
    {
        List<Issued> rest = [.. authorities.Reverse().Where(each => _vary.Chance(trusted.Contains(each) ? 40 : 93))];
        if (_vary.Chance(5))
            rest.Add(_vary.Pick([leaf, .. authorities]));
        List<Issued> sent = [leaf, .. _vary.Chance(60) ? Shuffle(rest) : rest];

        // Only a sent certificate can be malformed, because etcd does not start with such a CA in its bundle. The leaf
        // keeps its key, with which the handshake is signed.
        if (_vary.Chance(6))
        {
            int index = random.Next(sent.Count);
            CertificateDraft damaged = _vary.Damage(sent[index].Draft);
            sent[index] = new Issued(index == 0 ? damaged with { Key = leaf.Draft.Key } : damaged);
        }

        return sent;
    }

    private DraftKey PickKey() => _vary.Chance(2) ? KeyPool.ShortRsa : _vary.Pick(KeyPool.Usual);

    private static CertificateDraft WithKeyIds(CertificateDraft draft) =>
        draft.With(SubjectKeyId(draft.Key.PublicKey[^12..^6])).With(AuthorityKeyId(draft.Signer.PublicKey[^12..^6]));

    private List<Issued> Shuffle(List<Issued> certificates) => [.. certificates.OrderBy(_ => random.Next())];
}
