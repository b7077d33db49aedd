using System.Text.Json.Nodes;
using HaAgent.Model.Settings.Dynamic;

namespace HaAgent.Model.Tests.Settings.Dynamic;

public class SecretMaskTests
{
    [Theory]
    [InlineData("""{"app": {"secrets": {"a": "hunter2"}}}""", true)]
    [InlineData("""{"credentials": [{"pin": 1234}]}""", true)]
    [InlineData("""{"slots": {"token_changes": {"type": "logical", "database": "app"}}}""", false)]
    public void MasksValuesBelowSecretKey(string json, bool isMasked) =>
        Assert.Equal(isMasked, SecretMask.ContainsMask(SecretMask.Apply(JsonNode.Parse(json)!.AsObject())));
}
