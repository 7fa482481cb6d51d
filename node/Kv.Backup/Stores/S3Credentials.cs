using System.Xml;
using Amazon;
using Amazon.Runtime;
using Kv.Files;
using Kv.Primitives;

namespace Kv.Backup;

/// <summary>Reads S3 credentials from the environment: keys, a web identity (IRSA), a container credentials
/// endpoint (EKS Pod Identity), or the keys of a profile. The SDK's own search is not used, because it falls back to
/// the host's role.</summary>
internal static class S3Credentials
{
    public static bool HasWorkloadIdentity =>
        (Variable("AWS_WEB_IDENTITY_TOKEN_FILE") ?? Variable("AWS_CONTAINER_CREDENTIALS_FULL_URI")) is not null;

    public static AWSCredentials Find(StoreSettings settings, string region, StoreConnections connections)
    {
        if (settings.Variable("AWS_ACCESS_KEY_ID") is { } id
            && settings.Variable("AWS_SECRET_ACCESS_KEY") is { } secret)
        {
            return settings.Variable("AWS_SESSION_TOKEN") is { } token
                ? new SessionAWSCredentials(id, secret, token)
                : new BasicAWSCredentials(id, secret);
        }

        if (Variable("AWS_ROLE_ARN") is { } role && Variable("AWS_WEB_IDENTITY_TOKEN_FILE") is { } file)
            return new WebIdentity(StsOf(Variable("AWS_REGION") ?? region), role, file, connections);
        if (Variable("AWS_CONTAINER_CREDENTIALS_FULL_URI") is not null)
            return new GenericContainerCredentials();
        var keys = new ProfileKeys(new AwsProfile(settings));
        _ = keys.GetCredentials();
        return keys;
    }

    /// <summary>Each partition of AWS, such as China or the European Sovereign Cloud, has its own domain.</summary>
    public static string RegionalStsUrl(string region)
    {
        try
        {
            return $"https://sts.{region}.{RegionEndpoint.GetBySystemName(region).PartitionDnsSuffix}";
        }
        catch (AmazonClientException)
        {
            throw new CommandFailedException($"cannot find the STS endpoint, because '{region}' is not a region");
        }
    }

    private static string? Variable(string name) =>
        Environment.GetEnvironmentVariable(name) is { Length: > 0 } value ? value : null;

    private static Uri StsOf(string region)
    {
        string text = Variable("AWS_ENDPOINT_URL_STS") ?? RegionalStsUrl(region);
        return Uri.TryCreate(text, UriKind.Absolute, out Uri? url) && url.Scheme is "http" or "https"
            ? url
            : throw new CommandFailedException($"the STS endpoint '{text}' is not an HTTP or HTTPS URL");
    }

    private sealed class ProfileKeys(AwsProfile profile) : AWSCredentials
    {
        public override ImmutableCredentials GetCredentials() => profile.Read() is var values
            && values.TryGetValue("aws_access_key_id", out string? id)
            && values.TryGetValue("aws_secret_access_key", out string? secret)
                ? new ImmutableCredentials(id, secret, values.GetValueOrDefault("aws_session_token"))
                : throw new CommandFailedException(
                    "no S3 credentials: set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY (credentialsSecret in "
                    + $"Kubernetes), put keys in the AWS profile {profile.Name}, or use a service account that has a "
                    + "workload identity; the source of a copy reads the variables with the prefix FROM_");
    }

    /// <summary>Exchanges a service account token for temporary keys. The SDK's class for this loads another package
    /// by reflection, which a native executable cannot do.</summary>
    private sealed class WebIdentity(Uri sts, string role, string tokenFile, StoreConnections connections)
        : RefreshingAWSCredentials
    {
        protected override CredentialsRefreshState GenerateNewCredentials() =>
            GenerateNewCredentialsAsync().GetAwaiter().GetResult();

        protected override async Task<CredentialsRefreshState> GenerateNewCredentialsAsync()
        {
            using HttpClient http = connections.Create();
            using var form = new FormUrlEncodedContent(new Dictionary<string, string>
            {
                ["Action"] = "AssumeRoleWithWebIdentity",
                ["Version"] = "2011-06-15",
                ["RoleArn"] = role,
                ["RoleSessionName"] = Variable("AWS_ROLE_SESSION_NAME") ?? "kv-snapshot",
                ["WebIdentityToken"] = UserFile.ReadText(tokenFile).Trim(), // The kubelet rotates it.
            });
            using HttpResponseMessage response = await http.PostAsync(sts, form);
            string body = await response.Content.ReadAsStringAsync();
            return new CredentialsRefreshState(
                new ImmutableCredentials(Field("AccessKeyId"), Field("SecretAccessKey"), Field("SessionToken")),
                XmlConvert.ToDateTimeOffset(Field("Expiration")).UtcDateTime);

            string Field(string name) => Read(body, name) ?? throw new AmazonClientException(
                $"{sts} returned no credentials for the role {role}: " +
                (Read(body, "Message") ?? $"HTTP status {(int)response.StatusCode}"));
        }

        private static string? Read(string xml, string element)
        {
            try
            {
                using var reader = XmlReader.Create(new StringReader(xml));
                return reader.ReadToFollowing(element) ? reader.ReadElementContentAsString().Trim() : null;
            }
            catch (XmlException)
            {
                return null;
            }
        }
    }
}
