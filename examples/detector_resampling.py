"""
Resampling by a detector
========================

A language model gets worse if its corpus mixes human texts with generated ones. Drayson, Yilmaz and Lampos resample
that corpus by the scores of a detector of generated text (*Machine-generated text detection prevents language model
collapse*, EMNLP 2025). This example follows the abstract and the code in the authors' repository,
``GeorgeDrayson/model_collapse``, and has not been compared with the rest of the paper.

It needs the extra ``language-models``, downloads a model and the sentences of ``sib200``, and takes several
minutes. The site therefore does not run it.
"""

# %%
# The model is fine-tuned for one epoch from its pretrained weights in each generation. It then continues the first
# three words of each human sentence, by sampling among the 50 likeliest tokens. These sentences are public, so a
# generated text may include its prompt.

import numpy as np
from sklearn.linear_model import LogisticRegression

from nashgossip import agents, games, runners, topology

sentences = games.load_dataset("sib200", languages=["eng_Latn"], length=100).batch
sentences = sentences.restrict(games.Space((sentences.space["text"],)))
human, labelled, test = map(sentences.select, np.split(np.random.default_rng(0).permutation(701)[:400], [100, 200]))


def writer(rows):
    prompts = [" ".join(text.split()[:3]) for text in rows.texts()]
    options = {"anew": True, "epochs": 1, "batch": 8, "rate": 1e-5, "generation": {"top_k": 50}, "public_prompts": True}
    return agents.models.neural.LanguageModel(rows.space, model="EleutherAI/pythia-14m", prompts=prompts, **options)


# %%
# The detector is a logistic regression on the likelihood per byte under the pretrained model, which is higher for
# generated texts. It learns from other sentences, and from that model's continuations of their prompts.

pretrained = writer(labelled)


def likelihood(rows):
    return pretrained.log_density(rows)[:, None] / np.count_nonzero(rows["text"], axis=1, keepdims=True)


both = games.Batch.concatenate([labelled, pretrained.generate(100, np.random.default_rng(0))])
detector = LogisticRegression(alpha=0.01).fit(likelihood(both), np.repeat([0, 1], 100))

# %%
# The corpus is the pool of the human texts and the last generated ones. Resampling draws 1.5 times as many texts from
# it, each at most three times. The weight of a text is the tenth power of the probability that a human wrote it.


def pooled(context):
    return games.Rows.concatenate([context.private, context.rows])


def resampled(context):
    pool = pooled(context)
    weights = np.repeat(detector.predict_proba(likelihood(pool.batch))[:, 0] ** 10, 3)
    draws = context.rng.choice(len(weights), round(1.5 * len(pool)), replace=False, p=weights / weights.sum())
    return pool.select(draws // 3)


# %%
# One player is enough. With ``echo=1``, it trains on the human texts once, and then only on what ``receive`` returns
# for its own last message. The function ``send`` changes nothing, and prints the perplexity per byte on the test texts.


def scored(context):
    print(context.move, np.exp(-context.model.log_density(test).sum() / np.count_nonzero(test["text"])).round(3))
    return context.rows


G = topology.attach_alpha(topology.generate_graph("complete", n=1), 1.0)
for receive in (pooled, resampled):
    gossip = games.Gossip(echo=1.0, send=scored, receive=receive)
    player = games.PlayerSpec(model=lambda: writer(human), data=human, samples=100, gossip=gossip, release="public")
    runners.play(games.Game(G, {0: player}, anchored=False), moves=2)

# %%
# In two generations, the perplexity rises by less than one per cent, with and without resampling. **This small setting
# does not show the published effect consistently**: which corpus ends better depends on the random numbers. The
# detector is weak, and with a higher learning rate, resampling does harm, probably because it repeats texts.
#
# The authors' default is much larger: GPT-2 plays ten generations on WikiText-2, and continues 256 tokens by another
# 256. Their loss covers only the continuation, whereas ours includes the prompt. Their detector is a ModernBERT with
# 150 million parameters, which was trained on a separate corpus, and their perplexity is per token.
