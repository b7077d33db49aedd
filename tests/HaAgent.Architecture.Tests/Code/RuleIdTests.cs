using HaAgent.Architecture.Tests.Sources;
using HaAgent.Core;
using Microsoft.CodeAnalysis.CSharp.Syntax;

namespace HaAgent.Architecture.Tests.Code;

/// <summary>A rule id is a label for operators, so renumbering a rule must not change what the agent does.</summary>
public class RuleIdTests
{
    [Fact]
    public void EachIdIsSpelledOnlyInItsDeclaration()
    {
        var ids = Decider.RuleSets.SelectMany(ruleSet => ruleSet.Rules).Select(rule => rule.Id).Distinct();
        var literals =
            from file in SourceFile.All
            where file.IsProduct
            from literal in file.Find<LiteralExpressionSyntax>()
            select (Text: literal.Token.ValueText, Place: file.Locate(literal));
        var places = literals.ToLookup(literal => literal.Text, literal => literal.Place);

        Findings.AssertNone(
            ids.Where(id => places[id].Count() != 1).Select(id => $"{id}: {string.Join(", ", places[id])}"),
            "Refer to a rule with Decider.GetRule, or test the ReasonId of its decision."
        );
    }
}
